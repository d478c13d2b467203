# shellcheck shell=bash
# Turns nodes on and off.

# boot NODE: returns immediately. Use wait_for_ssh to wait for the node.
boot() {
  local node=$1
  network_attach "$node"
  cgroup_make "$node"
  unlocked exec setsid bash "$NODE_DIR/power.sh" "$ID" "$node" > "$STATE/node/$node/console.log" 2>&1 < /dev/null &
  # Wait for the first process in the node's cgroup. From then on, the node counts as running.
  until node_runs "$node" || ! kill -0 $! 2> /dev/null; do sleep 0.02; done
}

# power_off NODE: kills the whole cgroup, like pulling the plug. Killing only systemd-nspawn would leave the node running in
# an unnamed network namespace.
power_off() {
  cgroup_kill "$1"
  network_detach "$1"
  disk_wait_free "$1"
  cgroup_remove "$1"
}

node_runs() { [ -n "$(cgroup_pids "$1")" ]; }

# node_state NODE: running, paused or off
node_state() {
  if ! node_runs "$1"; then
    echo off
  elif cgroup_is_frozen "$1"; then
    echo paused
  else
    echo running
  fi
}

running_nodes() { for node in $(node_names); do if node_runs "$node"; then echo "$node"; fi; done; }

# start_nodes WAIT NODE…: doesn't wait for nodes that are disconnected.
start_nodes() {
  local wait=$1 node start=$EPOCHREALTIME
  local waited=()
  shift
  for node; do
    if node_runs "$node"; then
      say "$node is already on"
    else
      power_off "$node"
      boot "$node"
      [ "$wait" = 0 ] || [ -f "$STATE/node/$node/cut" ] || waited+=("$node")
    fi
  done
  [ ${#waited[@]} = 0 ] || wait_for_ssh "${waited[@]}"
  say "Booted after $(seconds_since "$start") s: $*"
}

# leader NODE: the PID of the node's systemd on this machine.
leader() {
  local pid
  for pid in $(cgroup_pids "$1"); do
    if grep -qs "^NSpid:	$pid	1\$" "/proc/$pid/status"; then
      echo "$pid"
      return
    fi
  done
  die "node $1 is off"
}

# inside NODE COMMAND…: runs a command as root. In a container, this works even if its sshd doesn't.
inside() {
  local node=$1 pid
  shift
  if is_vm "$node"; then
    in_lab ssh -F "$STATE/ssh_config" "$node" "sudo ${*@Q}"
  else
    pid=$(leader "$node")
    nsenter -t "$pid" --mount --uts --ipc --net --pid -- "$@"
  fi
}

# answers NODE: whether login works. An open port isn't enough, because a booting system rejects users.
answers() {
  in_lab timeout 5 bash -c 'exec 3<> "/dev/tcp/$0/22"' "$(node_address "$1")" 2> /dev/null \
    && in_lab ssh -F "$STATE/ssh_config" -o BatchMode=yes "$1" true > /dev/null 2>&1 < /dev/null
}

# wait_for_ssh NODE…: if a node doesn't respond in time, shows its console and fails.
wait_for_ssh() {
  # Enough for an emulated CPU, in a node or in this machine. A node that has stopped is noticed at once.
  local limit=600 start=$SECONDS node
  for node; do
    until answers "$node"; do
      node_runs "$node" || boot_failed "$node" "stopped during boot"
      ((SECONDS - start < limit)) || boot_failed "$node" "doesn't accept SSH after ${limit}s"
      sleep 0.1
    done
  done
}

boot_failed() {
  # `lab up` deletes the lab if it fails, so keep the console elsewhere.
  local log=$LAB_CACHE/log/console-$ID-$1.log
  mkdir -p "$LAB_CACHE/log"
  cp "$STATE/node/$1/console.log" "$log"
  tail -n 15 "$log" | sed 's/^/    /' >&2
  die "node $1 $2 (above: the end of its console; all of it: $log)"
}
