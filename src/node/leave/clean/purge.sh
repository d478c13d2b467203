# Removes the packages of Kubernetes, their files, and everything with old keys, certificates, Secrets or etcd data.
kb_unmount_below /var/lib/kubelet
kb_content /var/lib/kubelet rm -rf
# dpkg deletes a link that is in the place of a package's folder.
kb_target=$(readlink /var/lib/kubelet) || :
# shellcheck disable=SC2086 # names of packages
kb_there=$(dpkg-query -W -f '${binary:Package} ' $kb_purged 2> /dev/null) || :
# shellcheck disable=SC2086 # names of packages
if [ -n "$kb_there" ]; then kb_apt purge $kb_there; fi
if [ -n "$kb_target" ] && [ ! -L /var/lib/kubelet ]; then ln -sT "$kb_target" /var/lib/kubelet; fi
systemctl -q unmask haproxy.service 2> /dev/null || :
for kb_path in $kb_of_packages /opt/cni/bin; do kb_parts "$kb_path" rm -rf; done
kb_with_secrets rm -rf
