# Makes packages from release files, and a local repository of them. $kb_files has a line for each: package, version,
# SHA-256 and URL. The packages have the paths of upstream's, so that either can replace the other. Expects
# apt/functions.sh and download.sh.
umask 022
kb_work=$kb_repository/work
rm -rf "$kb_work"
mkdir -p "$kb_work"
trap 'rm -rf "$kb_work"' EXIT

# kb_fetch: downloads the current file to $kb_file, and verifies it.
kb_fetch() {
  local kb_found
  kb_download "$kb_url" "$kb_file"
  kb_found=$(sha256sum < "$kb_file")
  [ "${kb_found%% *}" != "$kb_sha256" ] || return 0
  echo "the SHA-256 of $kb_url is ${kb_found%% *}, but $kb_sha256 is expected, so it wasn't installed" >&2
  echo 'check your mirror, your proxy and [repository.sha256]. Change a checksum only if you know why it differs' >&2
  return 1
}

# kb_unpack: puts the files of the current package into the current folder.
kb_unpack() {
  case $kb_package in
    cri-tools)
      mkdir -p usr/bin
      tar -xzf "$kb_file" -C usr/bin --no-same-owner --no-same-permissions crictl
      ;;
    kubernetes-cni)
      mkdir -p opt/cni/bin etc/cni/net.d
      tar -xzf "$kb_file" -C opt/cni/bin --no-same-owner --no-same-permissions --no-overwrite-dir
      : > etc/cni/net.d/.kubernetes-cni-keep
      ;;
    *) install -D -m 755 "$kb_file" "usr/bin/$kb_package" ;;
  esac
  case $kb_package in
    kubeadm)
      mkdir -p usr/lib/systemd/system/kubelet.service.d
      printf %s "$kb_drop_in" > usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf
      ;;
    kubelet)
      mkdir -p usr/lib/systemd/system etc/default etc/kubernetes/manifests var/lib/kubelet
      printf %s "$kb_unit" > usr/lib/systemd/system/kubelet.service
      : > etc/kubernetes/manifests/.kubelet-keep
      : > var/lib/kubelet/.kubelet-keep
      echo KUBELET_EXTRA_ARGS= > etc/default/kubelet
      printf '/%s\n' etc/default/kubelet > DEBIAN/conffiles
      ;;
  esac
}

# kb_control: prints the control file of the current package.
kb_control() {
  echo "Package: $kb_package"
  echo "Version: $kb_version"
  echo "Architecture: $kb_arch"
  echo 'Maintainer: kbootstrap'
  if [ "$kb_package" = kubelet ]; then echo 'Depends: iptables, kubernetes-cni, mount, util-linux'; fi
  echo "Description: made from $kb_url"
}

# kb_build: makes the current package. It gets its name only when it's complete and on the disk.
kb_build() {
  kb_file=$kb_work/$kb_package.download
  kb_fetch
  mkdir -p "$kb_work/tree/DEBIAN"
  (cd "$kb_work/tree" && kb_unpack)
  kb_control > "$kb_work/tree/DEBIAN/control"
  TMPDIR=$kb_work dpkg-deb -Znone --root-owner-group --build "$kb_work/tree" "$kb_work/new.deb" > /dev/null
  rm -r "$kb_work/tree" "$kb_file"
  sync -d "$kb_work/new.deb"
  mv "$kb_work/new.deb" "$kb_repository/$kb_deb"
}

kb_digest() { sha256sum < "$1" | cut -d ' ' -f 1; }

kb_release() {
  echo 'Origin: kbootstrap'
  echo "Date: $(date -Ru)"
  echo 'SHA256:'
  echo " $(kb_digest "$kb_work/Packages") $(wc -c < "$kb_work/Packages") Packages"
}

kb_room
while read -r kb_package kb_version kb_sha256 kb_url; do
  # The name has the checksum, so a package that an interrupted run has made is from the right file.
  kb_deb=${kb_package}_${kb_version}_$kb_sha256.deb
  [ -f "$kb_repository/$kb_deb" ] || kb_build
  {
    dpkg-deb --field "$kb_repository/$kb_deb"
    echo "Filename: ./$kb_deb"
    echo "Size: $(wc -c < "$kb_repository/$kb_deb")"
    echo "SHA256: $(kb_digest "$kb_repository/$kb_deb")"
    echo
  } >> "$kb_work/Packages"
done << FILES
$kb_files
FILES

kb_write "$kb_repository/Packages" 0644 root:root cat "$kb_work/Packages"
kb_write "$kb_repository/Release" 0644 root:root kb_release
kb_write "$kb_list" 0644 root:root printf %s "$kb_line"
for kb_deb in "$kb_repository"/*.deb; do
  grep -qxF "Filename: ./${kb_deb##*/}" "$kb_work/Packages" || rm "$kb_deb"
done
# apt would keep its copy of the index if the clock has gone back since.
rm -f /var/lib/apt/lists/*_"${kb_repository##*/}"_*
kb_update --error-on=any -o Dir::Etc::sourcelist="$kb_list" -o Dir::Etc::sourceparts=- -o APT::Get::List-Cleanup=0
