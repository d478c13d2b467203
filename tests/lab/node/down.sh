# shellcheck shell=bash
# Deletes a lab in any state: complete, half created or half deleted.

take_down() {
  # This command may be in the lab's cgroup itself (after a failed `up`, or in `lab run … lab down`).
  if cgroup_exists; then
    cgroup_leave
    cgroup_kill
  fi
  network_remove
  for _ in {1..250}; do
    [ -n "$(disk_loops)" ] || break
    sleep 0.02
  done
  [ -z "$(disk_loops)" ] || warn "loop devices still in use: $(disk_loops | xargs)"
  cgroup_remove
  rm -rf "$STATE"
}

# lab_is_orphan: its owner is gone, or it has no owner and its `up` was interrupted.
lab_is_orphan() {
  local pid start
  if [ -f "$STATE/owner" ]; then
    read -r pid start < "$STATE/owner"
    [ "$(process_identity "$pid" || true)" != "$pid $start" ]
  else
    ! lab_is_up && ! kill -0 "$(cat "$STATE/up.pid" 2> /dev/null || echo 0)" 2> /dev/null
  fi
}
