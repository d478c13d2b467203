# Writes metrics for node_exporter. The generated function kb_certificates lists the node's certificates, and
# kb_all_backups calls kb_backups for each kind.
set -eu
export LC_ALL=C

# For each file, the certificate that expires first.
kb_expiry() {
  kb_certificates | tr -c 'A-Za-z0-9+/=._@ \n-' _ | while read -r kb_line; do
    case $kb_line in
      '@@ '*) kb_path=$(printf %s "${kb_line#@@ }" | tr ' ' _) ;;
      -----BEGIN*) kb_pem=$kb_line ;;
      -----END*)
        kb_end=$(printf '%s\n%s\n' "$kb_pem" "$kb_line" | openssl x509 -noout -enddate) || continue
        echo "$kb_path $(date -d "${kb_end#*=}" +%s)"
        ;;
      *) kb_pem="${kb_pem-}
$kb_line" ;;
    esac
  done | sort -k 1,1 -k 2n | awk '!seen[$1]++ { print "kbootstrap_certificate_expiry_timestamp_seconds{path=\"" $1 "\"} " $2 }'
}

# kb_backups NAME TIMER GOOD FAILURE…: the metrics of a kind of backup, from these files.
kb_backups() {
  kb_name=$1 kb_timer=$2 kb_good=$3 kb_failed=0
  [ -e "$kb_timer" ] || return 0
  shift 3
  for kb_file; do
    if [ -e "$kb_file" ]; then kb_failed=1; fi
  done
  echo "kbootstrap_${kb_name}_failed $kb_failed"
  if [ -s "$kb_good" ]; then
    read -r kb_since _ < "$kb_good"
    echo "kbootstrap_${kb_name}_success_timestamp_seconds $kb_since"
  else
    kb_since=$(stat -c %Y "$kb_timer")
  fi
  if kb_at=$(kb_next_elapse "$(sed -n 's/^OnCalendar=//p' "$kb_timer")" "$kb_since"); then
    echo "kbootstrap_${kb_name}_due_timestamp_seconds $kb_at"
  fi
}

{
  kb_expiry
  kb_all_backups
  echo "kbootstrap_metrics_timestamp_seconds $(date +%s)"
} > "$kb_metrics.new"
mv -f "$kb_metrics.new" "$kb_metrics"
