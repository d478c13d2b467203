#!/bin/bash
# summary: Run a command in the lab's network
. "$(dirname "$0")/../lib/common.sh"
. "$LAB_DIR/node/lab.sh"

help() {
  cat << 'HELP'
Usage: lab run [--id NAME] COMMAND…

COMMAND can reach the nodes (ssh -F FOLDER/ssh_config NODE) and the lab's services by their public names, and nothing
else. It's killed when the lab is deleted.
HELP
}
parse_id_first "$@"
need_root
need_lab
[ ${#ARGS[@]} -gt 0 ] || usage_error "run what? (\`lab run --help\`)"
cgroup_enter run
# `ip netns exec` gives the command its own mounts, so only this command uses the lab's name server.
# shellcheck disable=SC2016
exec ip netns exec "$NETNS" bash -c 'mount --bind "$0" /etc/resolv.conf && exec "$@"' "$STATE/resolv.conf" "${ARGS[@]}"
