# Stops the etcd service for good, and moves its data to $kb_aside/etcd. The unit file is deleted last: while it exists,
# the next run finishes an interrupted removal.
systemctl -q disable --now "$kb_service" 2> /dev/null || :
rm -rf "$kb_service_pki" "$kb_all_programs"
if [ -d "$kb_service_data" ]; then
  # shellcheck disable=SC2174 # $kb_aside exists.
  mkdir -p -m 700 "$kb_aside/etcd"
  kb_move_member "$kb_service_data" "$kb_aside/etcd"
fi
rm -f "$kb_service_file" "$kb_service_start"
systemctl daemon-reload
