# Creates the data of this machine's etcd member from the snapshot in $kb_restore: for a new etcd cluster with one member.
#
# Its revision must be above all that clients have seen. Only then do they list everything again, instead of keeping what they
# know (etcd 3.5.10). That includes the revisions after an earlier restore, perhaps of this same snapshot, so a fixed step isn't
# enough. The revision follows the clock instead, at 100,000 a second: faster than etcd writes, and still exact as a float.
kb_revision=$(kb_etcdutl snapshot status "$kb_restore/etcd.db" -w json 2> /dev/null |
  sed -n 's/^{"hash".*"revision":\([0-9]*\).*/\1/p')
kb_step=0
[ -z "$kb_revision" ] || kb_step=$(($(date +%s) * 100000 - kb_revision))
# A wrong clock must not prevent a restore.
[ "$kb_step" -gt 0 ] || kb_step=1000000000
rm -rf "$kb_restore/data"
kb_etcdutl snapshot restore "$kb_restore/etcd.db" --data-dir "$kb_restore/data" \
  --name "$kb_name" --initial-cluster "$kb_name=$kb_peer" --initial-advertise-peer-urls "$kb_peer" \
  --initial-cluster-token "kbootstrap-$(cat /proc/sys/kernel/random/uuid)" \
  --bump-revision "$kb_step" --mark-compacted > "$KB_IN/restore.log" 2>&1 || {
  tail -n 10 "$KB_IN/restore.log" >&2
  exit 1
}
kb_put_member "$kb_restore/data/member"
