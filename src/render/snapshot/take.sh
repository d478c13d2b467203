# Takes a snapshot of etcd with this node's own member, checks it, and stores it in $kb_new/etcd.db. $kb_new must be a
# folder on the disk of etcd's data that only root can read. $kb_new/etcd.json gets etcd's description of the snapshot:
# hash, revision, keys.

# If two runs take a snapshot at the same time, the second one waits.
exec 9> "$kb_lock"
flock -w 600 9 || {
  echo 'another etcd snapshot is in progress on this node' >&2
  exit 1
}
# The etcd image has no shell and only mounts etcd's data and certificates, so the snapshot is written next to the data
# and moved afterwards.
rm -rf "$kb_draft" "$kb_draft.part"
trap 'rm -rf "$kb_draft" "$kb_draft.part"' EXIT

# Use the member's own tools: next to the program that its unit runs, or in its container.
if [ -n "$kb_unit" ]; then
  kb_where=$(sed -n 's|^ExecStart=\(.*\)/etcd .*|\1|p' "$kb_unit")
  kb_tool() {
    kb_program=$1
    shift
    "$kb_where/$kb_program" "$@"
  }
else
  kb_where=$(crictl ps -q --state Running --name '^etcd$' | head -n 1)
  kb_tool() { crictl exec -s "$kb_where" "$@"; }
fi
[ -n "$kb_where" ] || {
  echo 'no etcd member is running on this node' >&2
  exit 1
}
kb_tool etcdctl --endpoints "$kb_etcd_url" --cacert "$kb_etcd_ca" --cert "$kb_etcd_crt" --key "$kb_etcd_key" \
  snapshot save "$kb_draft" > "$kb_new/log" 2>&1 || {
  cat "$kb_new/log" >&2
  exit 1
}
if ! kb_etcdutl snapshot status "$kb_draft" -w json > "$kb_new/log" 2>&1 ||
  ! grep '^{"hash"' "$kb_new/log" > "$kb_new/etcd.json"; then
  echo "can't check the etcd snapshot:" >&2
  tail -n 10 "$kb_new/log" >&2
  exit 1
fi
rm "$kb_new/log"
mv "$kb_draft" "$kb_new/etcd.db"

# The last 32 bytes of a snapshot are the SHA-256 of everything before them.
kb_size=$(stat -c %s "$kb_new/etcd.db")
kb_sum=$(head -c $((kb_size - 32)) "$kb_new/etcd.db" | sha256sum)
kb_end=$(tail -c 32 "$kb_new/etcd.db" | od -An -v -tx1 | tr -d ' \n')
[ "${kb_sum%% *}" = "$kb_end" ] || {
  echo 'the etcd snapshot does not match its own digest' >&2
  exit 1
}
