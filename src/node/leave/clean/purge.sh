# Removes the packages of Kubernetes, their files, and everything with old keys, certificates, Secrets or etcd data.
# shellcheck disable=SC2086 # names of packages
kb_there=$(dpkg-query -W -f '${binary:Package} ' $kb_purged 2> /dev/null) || :
# shellcheck disable=SC2086 # names of packages
if [ -n "$kb_there" ]; then kb_apt purge $kb_there; fi
systemctl -q unmask haproxy.service 2> /dev/null || :
kb_unmount_below /var/lib/kubelet
# shellcheck disable=SC2086 # paths without spaces
rm -rf $kb_of_packages /var/lib/kubelet/* /opt/cni/bin
kb_with_secrets rm -rf
