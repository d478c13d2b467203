# Restarts this machine's etcd member with the wanted unit file, and waits until it's healthy. Otherwise, restores the last unit
# that worked, and fails. That one is kept until then, so that an interrupted run loses nothing.
#
# kb_until calls functions that shellcheck takes for unused.
# shellcheck disable=SC2317
kb_works() { kb_agreed "$kb_own_member" > /dev/null; }
kb_decided() { kb_works || [ "$(systemctl show --value -p NRestarts "$kb_service")" -ge 3 ]; }
kb_restart() {
  systemctl stop "$kb_service"
  systemctl reset-failed "$kb_service" 2> /dev/null || :
  systemctl start --no-block "$kb_service"
  kb_until 180 0.5 kb_decided && kb_until 2 0.5 kb_works
}
kb_minor() { sed -n 's|^ExecStart=.*/etcd/\([0-9]*\.[0-9]*\).*|\1|p' "$1"; }

# Without a wanted unit, it keeps its own.
if [ -z "$kb_unit" ]; then
  kb_unit=$(cat "$kb_service_file" && echo .)
  kb_unit=${kb_unit%.}
fi
kb_etcd_guard
if [ "$kb_voters" != 0 ] && ! printf %s "$kb_unit" | cmp -s - "$kb_service_file"; then
  kb_write "$kb_good" 600 root:root cat "$kb_service_file"
fi
kb_seal
kb_put_unit
if kb_restart; then
  rm -f "$kb_good"
  exit 0
fi

kb_show_log
# Never goes back to another minor version: etcd's data may already have the format of the new one.
if [ ! -e "$kb_good" ] || [ "$(kb_minor "$kb_good")" != "$(kb_minor "$kb_service_file")" ]; then
  echo "etcd isn't healthy with $kb_service_file" >&2
  exit 1
fi
kb_write "$kb_service_file" 644 root:root cat "$kb_good"
systemctl daemon-reload
kb_state='works again'
kb_restart || kb_state="isn't healthy with it either"
rm -f "$kb_good"
echo "etcd didn't work with its new settings. The last good $kb_service_file is back, and etcd $kb_state." \
  'Correct its settings in the inventory, then run the same command again' >&2
exit 1
