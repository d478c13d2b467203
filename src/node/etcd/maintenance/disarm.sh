# Clears the alarm NOSPACE if the data fits into the quota of every member that answers. Otherwise, etcd would raise it again at
# once. That is an error if $kb_must_fit is true.
kb_find_credentials
kb_view=$(kb_agreed "$kb_own_member")
for kb_url in $(printf '%s\n' "$kb_view" | kb_field clientURLs); do
  kb_full=$(kb_etcd "$kb_url/metrics" 2> /dev/null | awk '
    $1 == "etcd_mvcc_db_total_size_in_bytes" { size = $2 / 1048576 }
    $1 == "etcd_server_quota_backend_bytes" { quota = $2 / 1048576 }
    END { if (quota > 0 && size > 0.9 * quota) printf "%.0f MiB of a quota of %.0f MiB", size, quota }')
  if [ -z "$kb_full" ]; then continue; fi
  [ "$kb_must_fit" = true ] || exit 0
  echo "the data doesn't fit: it still takes $kb_full, so etcd refuses writes. Raise" \
    "etcd.local.extraArgs.quota-backend-bytes under [override.cluster] and run 'kbootstrap up'" >&2
  exit 1
done
# Each member that has raised the alarm has its own entry.
kb_alarms=$(kb_etcd "$kb_own_member/v3/maintenance/alarm" -d '{"action":"GET"}')
for kb_id in $(printf '%s\n' "$kb_alarms" | tr '{' '\n' | grep -F NOSPACE | kb_field memberID); do
  kb_etcd "$kb_own_member/v3/maintenance/alarm" -d "{\"action\":\"DEACTIVATE\",\"memberID\":\"$kb_id\",\"alarm\":\"NOSPACE\"}" \
    > /dev/null
done
