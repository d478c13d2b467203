# Takes a backup of this node's volumes, after one that is running, and prints their number.
[ -x "$kb_restic" ] || {
  echo "it has no backups of volumes yet: run \`kbootstrap up\`" >&2
  exit 1
}
while [ "$(systemctl show --value -p SubState "$kb_service")" = start ]; do sleep 2; done
rm -rf "$kb_saved"
# After a failure, `start` would wait for the next attempt.
systemctl restart "$kb_service" 2> /dev/null || {
  cut -d ' ' -f 2- "$kb_failure" >&2
  exit 1
}
cut -d ' ' -f 2 "$kb_good"
