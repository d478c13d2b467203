# Creates the data of this machine's etcd member from the snapshot: for a new etcd cluster with one member.
kb_mount_image "$kb_image"
kb_tool() {
  kb_program=$1
  shift
  "$kb_root/usr/local/bin/$kb_program" "$@"
}

# The revision is far ahead of all that clients may have seen, so that watching clients list everything again (etcd
# 3.5.10).
rm -rf "$kb_restore/data"
kb_etcdutl snapshot restore "$kb_restore/etcd.db" --data-dir "$kb_restore/data" \
  --name "$kb_name" --initial-cluster "$kb_initial_cluster" --initial-advertise-peer-urls "$kb_peer" \
  --initial-cluster-token "kbootstrap-$(cat /proc/sys/kernel/random/uuid)" \
  --bump-revision 1000000000 --mark-compacted > "$KB_IN/restore.log" 2>&1 || {
  tail -n 10 "$KB_IN/restore.log" >&2
  exit 1
}
mkdir -p "$kb_data"
chmod 700 "$kb_data"
rm -rf "$kb_data/member"
mv -T "$kb_restore/data/member" "$kb_data/member"
if [ -n "$kb_owner" ]; then chown -R "$kb_owner" "$kb_data"; fi
