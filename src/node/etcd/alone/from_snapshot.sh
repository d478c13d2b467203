# Creates the data of this machine's etcd member from the snapshot in $kb_restore: for a new etcd cluster with one member.
#
# The revision is far ahead of all that clients may have seen, so that watching clients list everything again (etcd
# 3.5.10).
rm -rf "$kb_restore/data"
kb_etcdutl snapshot restore "$kb_restore/etcd.db" --data-dir "$kb_restore/data" \
  --name "$kb_name" --initial-cluster "$kb_name=$kb_peer" --initial-advertise-peer-urls "$kb_peer" \
  --initial-cluster-token "kbootstrap-$(cat /proc/sys/kernel/random/uuid)" \
  --bump-revision 1000000000 --mark-compacted > "$KB_IN/restore.log" 2>&1 || {
  tail -n 10 "$KB_IN/restore.log" >&2
  exit 1
}
kb_put_member "$kb_restore/data/member"
