#!/bin/bash
# summary: Save the disks of all nodes
. "$(dirname "$0")/../lib/common.sh"
. "$LAB_DIR/node/lab.sh"
. "$LAB_DIR/node/save.sh"

help() {
  cat << 'HELP'
Usage: lab save [--id NAME] NAME     replaces an earlier one with this name
       lab save --list
       lab save --delete NAME

Powers all nodes off, copies their disks (only the used blocks), and boots the nodes that were on. Later you can
continue from there: `lab restore NAME` in a lab with the same nodes, or `lab up --restore NAME`. Saved disks stay when
the lab is deleted.
HELP
}
parse_id "$@"
case ${#ARGS[@]}:${ARGS[0]-} in
  1:--list) save_list; exit 0 ;;
  2:--delete) need_root; need_save "${ARGS[1]}"; rm -rf "$(save_folder "${ARGS[1]}")"; exit 0 ;;
  1:-* | 0:* | [2-9]:*) usage_error "\`lab save NAME\` (\`lab save --help\`)" ;;
esac
check_save_name "${ARGS[0]}"
begin_change
need_save_space
start=$EPOCHREALTIME
mapfile -t on < <(running_nodes)
for node in "${on[@]}"; do
  # What a VM hasn't written to its disk yet would be lost.
  if is_vm "$node"; then inside "$node" sync; fi
  power_off "$node"
done
save_disks "${ARGS[0]}"
say "Saved \`${ARGS[0]}\` after $(seconds_since "$start") s: $(save_size "${ARGS[0]}")"
[ ${#on[@]} = 0 ] || start_nodes 1 "${on[@]}"
