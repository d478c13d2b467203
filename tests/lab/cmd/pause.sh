#!/bin/bash
# summary: Freeze nodes: their connections stay open, but nothing responds
. "$(dirname "$0")/../lib/common.sh"
. "$LAB_DIR/node/lab.sh"

help() {
  cat << 'HELP'
Usage: lab pause [--id NAME] NODE…

Freezes all processes of the nodes, like a virtual machine on an overloaded host. `lab resume` continues them.
HELP
}
parse_id "$@"
begin_change
need_nodes "${ARGS[@]}"
for node in "${ARGS[@]}"; do
  need_power "$node"
  cgroup_freeze "$node"
  say "$node is paused"
done
