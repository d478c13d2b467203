# Prints the state of the backups of volumes.
set -e
echo "timer $(systemctl show --value -p ActiveState "$kb_timer")"
if [ -e "$kb_good" ]; then sed 's/^/good /' "$kb_good"; fi
[ "$(systemctl show --value -p SubState "$kb_service")" = start ] || kb_failures="$kb_failures $kb_started"
for kb_file in $kb_failures; do
  if [ -e "$kb_file" ]; then exec sed -n '1s/^/failure /p' "$kb_file"; fi
done
