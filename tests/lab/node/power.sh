#!/bin/bash
# power.sh ID NODE: runs a node in its cgroups, and boots a container again if it has asked for a reboot. QEMU does that itself.
. "$(dirname "$0")/../lib/common.sh"
. "$LAB_DIR/node/lab.sh"
use_lab "$1"
program=machine status=0
if is_vm "$2"; then program=vm; fi
(
  cgroup_join "$2" $BASHPID
  # slave: if another lab removes a namespace, this node must release it too.
  exec unshare --mount --propagation slave bash "$NODE_DIR/$program.sh" "$ID" "$2"
) || status=$?
# The status of systemd-nspawn --keep-unit for that. A new start also gives the node an empty network namespace, like a new kernel.
[ $status != 133 ] || exec bash "$LAB_DIR/lab" start --id "$ID" --no-wait "$2"
