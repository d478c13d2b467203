# Makes sure that the member's newest snapshot is from a time when the cluster's version began with the pattern $kb_version.
#
# etcd has no call for that, but takes a snapshot after `snapshot-count` entries, by default 10,000. Deleting a key that doesn't
# exist adds an entry and changes no data. The key is /kbootstrap/nothing.
kb_has_snapshot() {
  local kb_file kb_newest=
  for kb_file in "$kb_data"/member/snap/*.snap; do kb_newest=$kb_file; done
  grep -aqs '"Path":"/0/version",[^{}]*"Value":"'"$kb_version" "$kb_newest"
}

kb_advance() {
  kb_has_snapshot && return
  # Requests fail during an election, and the next round makes up for them.
  kb_etcd --fail-early -d '{"key":"L2tib290c3RyYXAvbm90aGluZw=="}' "$kb_member/v3/kv/deleterange?[1-500]" > /dev/null || sleep 1
  kb_has_snapshot
}

kb_until "$kb_seconds" 0 kb_advance || {
  echo "etcd took no new snapshot in $kb_data/member/snap, and may not work after a restart without one." >&2
  echo "Run the same command again. It takes longer if etcd's snapshot-count is above 10000." >&2
  exit 1
}
