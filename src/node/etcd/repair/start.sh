# Starts the static pod of etcd, and waits until it has a quorum. A kubelet that has just started doesn't delay containers that
# have crashed. The generated function kb_write_manifest replaces a file that isn't a manifest.
kb_etcd_guard
kb_write_manifest
systemctl restart kubelet.service
kb_until 120 1 kb_member_has_quorum || {
  echo "etcd isn't healthy:" >&2
  crictl logs --tail 1000 "$(crictl ps -a -q --name '^etcd$' | head -n 1)" 2>&1 | grep -a -E "$kb_fatal" | tail -n 2 |
    cut -c 1-400 >&2
  exit 1
}
