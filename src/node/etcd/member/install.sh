# Installs the etcd service's user, its programs, its certificate and its data folder, unless they already exist.
#
# The programs come from the image that a static pod would use, so a registry is all that is needed. The generated
# function kb_install_certificate installs the certificate.
id -u "$kb_service_user" > /dev/null 2>&1 ||
  useradd --system --user-group --no-create-home --home-dir /nonexistent --shell /usr/sbin/nologin "$kb_service_user"
# The user must be able to reach its data.
chmod 711 /var/lib/kbootstrap

if [ ! -x "$kb_programs/etcd" ]; then
  # In an upgrade, containerd has just restarted. If it doesn't answer in time, the pull shows why.
  kb_until 60 0.5 crictl version > /dev/null 2>&1 || :
  crictl inspecti -q "$kb_image" > /dev/null 2>&1 || crictl pull "$kb_image" > /dev/null
  kb_mount_image "$kb_image"
  rm -rf "$kb_programs.part"
  # shellcheck disable=SC2174 # Everyone may read the parent folders, too.
  mkdir -p -m 755 "$kb_programs.part"
  install -m 755 "$kb_root/usr/local/bin/etcd" "$kb_root/usr/local/bin/etcdctl" "$kb_programs.part/"
  # Older images don't have it.
  [ ! -e "$kb_root/usr/local/bin/etcdutl" ] || install -m 755 "$kb_root/usr/local/bin/etcdutl" "$kb_programs.part/"
  find "$kb_programs.part" -exec sync -d {} +
  mv -T "$kb_programs.part" "$kb_programs"
fi

[ -s "$kb_service_pki/member.key" ] || kb_install_certificate
mkdir -p "$kb_service_data"
chown "$kb_service_user:$kb_service_user" "$kb_service_data"
chmod 700 "$kb_service_data"
