# Starts a member of a new etcd cluster. Waits only for its data: a member is up once most of them are.
kb_put_start "$kb_initial_cluster" new
kb_put_unit
systemctl restart --no-block "$kb_service"
kb_has_data() { [ -d "$kb_service_data/member/wal" ] || systemctl -q is-active "$kb_service"; }
kb_until 60 0.2 kb_has_data || {
  echo "etcd doesn't start:" >&2
  kb_show_log
  exit 1
}
kb_seal
