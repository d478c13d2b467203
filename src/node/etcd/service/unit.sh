# Functions for the unit of the etcd service.

# kb_show_log: prints why the service has stopped. After a wrong flag, the last lines only list the right ones.
kb_show_log() {
  journalctl -q --no-pager -o cat -u "$kb_service" -n 1000 | grep -a -E "$kb_fatal" | tail -n 2 | cut -c 1-400 | grep . >&2 ||
    journalctl -q --no-pager -o cat -u "$kb_service" -n 8 >&2
}

# kb_put_start MEMBERS STATE: writes the parameters of the first start: all members (NAME=URL,…), and whether the
# cluster is `new` or `existing`.
kb_put_start() {
  kb_write "$kb_service_start" 644 root:root printf '%s=%s\n' \
    ETCD_INITIAL_CLUSTER "$1" \
    ETCD_INITIAL_CLUSTER_STATE "$2" \
    ETCD_INITIAL_CLUSTER_TOKEN "$(sed -n 's/^id = "\(.*\)"$/\1/p' "$kb_identity_file")"
}

# kb_seal: from now on, the member doesn't start without data. It would need to ask other members, and knows none.
kb_seal() { kb_put_start "$kb_own_entry" existing; }

# kb_put_unit: writes the unit file and enables the unit, but doesn't start it.
kb_put_unit() {
  kb_write "$kb_service_file" 644 root:root printf %s "$kb_unit"
  systemctl daemon-reload
  systemctl -q enable "$kb_service"
}
