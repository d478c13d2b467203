# Prints all backups of volumes as JSON.
[ -x "$kb_restic" ] || {
  echo "it has no backups of volumes yet: run \`kbootstrap up\`" >&2
  exit 1
}
# restic only warns of snapshots that it can't read.
{ kb_answer=$(timeout 300 "$kb_restic" snapshots --json --no-lock --tag kbootstrap 2>&1 >&3); } 3>&1 &&
  ! printf '%s\n' "$kb_answer" | grep -q 'could not load\|^Ignoring' && exit
printf '%s\n' "${kb_answer:-no answer within five minutes}" | head -n 3 >&2
exit 1
