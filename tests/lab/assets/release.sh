# release.sh VERSION ETCD COREDNS PAUSE CRI-TOOLS KUBERNETES-CNI [REVISION]: everything that belongs to one version of
# Kubernetes: its images, its release files, and a signed repository with the layout and the packages of pkgs.k8s.io.
# uses: image.sh image.py sign.sh
version=$1 etcd=$2 coredns=$3 pause=$4 cri_tools=$5 cni=$6 revision=${7:-1.1}
. "$(dirname "$0")/image.sh"
minor=${version%.*}
programs=ASSET_KUBERNETES_${version//./_}
programs=${!programs}

# conda-forge links its newer builds with the C library.
layers=(--base "$base")
if ldd "$programs/kube-apiserver" > /dev/null 2>&1; then layers=("${network[@]}"); fi
for p in kube-apiserver kube-controller-manager kube-scheduler; do
  image "$p:v$version" "${layers[@]}" --entrypoint "/usr/local/bin/$p" "$programs/$p=/usr/local/bin/$p"
done
image "kube-proxy:v$version" "${network[@]}" --entrypoint /usr/local/bin/kube-proxy "$programs/kube-proxy=/usr/local/bin/kube-proxy"
etcd_image "$etcd"
gcc -Os -s -static -DVERSION="\"$pause\"" -o "$work/pause" "$(dirname "$0")/release/pause.c"
image "pause:$pause" --entrypoint /pause --user 65535:65535 "$work/pause=/pause"
# Only some versions of CoreDNS are built. The others are the oldest one with another tag.
dns=ASSET_COREDNS_${coredns//./_}
image "coredns/coredns:v$coredns" --base "$base" --entrypoint /coredns --user 65532:65532 --low-ports \
  "${!dns:-$ASSET_TOOLS}/coredns=/coredns"

repository=$OUT/pkgs/core:/stable:/v$minor/deb
mkdir -p "$repository/amd64"

# pack NAME VERSION DEPENDS: of the tree $work/NAME
pack() {
  mkdir -p "$work/$1/DEBIAN"
  cat > "$work/$1/DEBIAN/control" << CONTROL
Package: $1
Version: $2
Architecture: amd64
Maintainer: lab <lab@localhost>
Section: admin
Priority: optional
Depends: $3
Description: $1, built for the lab
CONTROL
  # Barely compressed: unpacking it is what the tests wait for.
  dpkg-deb -Zgzip -z1 --root-owner-group --build "$work/$1" "$repository/amd64"
}
system=usr/lib/systemd/system
mkdir -p "$work"/{kubeadm,kubectl,kubelet,cri-tools}/usr/bin "$work/kubelet/$system" \
  "$work/kubeadm/$system/kubelet.service.d" "$work/kubelet/etc/kubernetes/manifests" "$work/kubernetes-cni/opt/cni/bin"
cp "$(dirname "$0")/release/kubelet.service" "$work/kubelet/$system/"
cp "$(dirname "$0")/release/10-kubeadm.conf" "$work/kubeadm/$system/kubelet.service.d/"
for p in kubeadm kubectl kubelet; do cp "$programs/$p" "$work/$p/usr/bin/"; done
cp "$ASSET_TOOLS/crictl" "$work/cri-tools/usr/bin/"
cp "$ASSET_LAYERS"/cni/* "$work/kubernetes-cni/opt/cni/bin/"
# The published packages have these placeholders and settings, and fewer dependencies from 1.32.
for file in kubelet/{etc/kubernetes/manifests,var/lib/kubelet}/.kubelet-keep kubernetes-cni/etc/cni/net.d/.kubernetes-cni-keep; do
  install -D -m 644 /dev/null "$work/$file"
done
mkdir -p "$work"/kubelet/{etc/default,DEBIAN}
echo KUBELET_EXTRA_ARGS= > "$work/kubelet/etc/default/kubelet"
echo /etc/default/kubelet > "$work/kubelet/DEBIAN/conffiles"
for_kubeadm=libc6 for_kubelet="iptables (>= 1.4.21), kubernetes-cni (>= 1.2.0), mount, util-linux"
if ((${minor#1.} < 32)); then for_kubeadm="cri-tools (>= 1.30.0)" for_kubelet+=", iproute2, ethtool, conntrack"; fi
pack kubeadm "$version-$revision" "$for_kubeadm"
pack kubectl "$version-$revision" libc6
pack kubelet "$version-$revision" "$for_kubelet"
pack cri-tools "$cri_tools-1.1" libc6
pack kubernetes-cni "$cni-1.1" libc6

# publish NAME VERSION FILE PATH: a release file under its path at dl.k8s.io or github.com, and its line for inventories.
publish() {
  local digest
  install -D -m 644 "$3" "$OUT/pkgs/$4"
  digest=$(sha256sum < "$3" | cut -d ' ' -f 1)
  # Each project writes this file in its own way.
  case $1 in
    crictl) echo "$digest" ;;
    cni-plugins) echo "$digest  ${4##*/}" ;;
    *) printf %s "$digest" ;;
  esac > "$OUT/pkgs/$4.sha256"
  echo "\"$1-$2-amd64\" = \"$digest\"" >> "$OUT/checksums/lines"
}
# archive FOLDER MEMBER: several releases publish the same archive, so it must have the same bytes each time.
archive() { tar --sort=name --mtime=@1700000000 -cf - -C "$1" "$2" | gzip -n -1 > "$work/archive"; }
mkdir "$OUT/checksums"
for p in kubeadm kubectl kubelet; do publish "$p" "$version" "$programs/$p" "release/v$version/bin/linux/amd64/$p"; done
# Only these minor versions of crictl have a patch.
case $minor in 1.30 | 1.31) crictl=$minor.1 ;; *) crictl=$minor.0 ;; esac
archive "$ASSET_TOOLS" crictl
publish crictl "$crictl" "$work/archive" "kubernetes-sigs/cri-tools/releases/download/v$crictl/crictl-v$crictl-linux-amd64.tar.gz"
archive "$ASSET_LAYERS/cni" .
publish cni-plugins 1.9.1 "$work/archive" containernetworking/plugins/releases/download/v1.9.1/cni-plugins-linux-amd64-v1.9.1.tgz

cd "$repository"
apt-ftparchive packages . > Packages
gzip -k Packages
apt-ftparchive -o APT::FTPArchive::Release::Origin="lab" -o APT::FTPArchive::Release::Label="v$minor" release . > "$work/Release"
mv "$work/Release" Release
. "$(dirname "$0")/sign.sh"
sign_repository "$minor"
