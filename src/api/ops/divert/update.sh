# Makes this node's proxy (haproxy) stop using the API server $kb_server, or use all of them again if the name is empty.
# Expects the text of use_all.sh in $kb_use_all.
set -eu
[ -S "$kb_socket" ] || exit 0

# First use every server again, so that never two servers are disabled at once.
systemctl -q stop kube-endpoint-return.timer 2> /dev/null || :
/bin/sh -ec "$kb_use_all" > /dev/null
[ -n "$kb_server" ] || exit 0

# If kbootstrap crashes, this timer makes the proxy use all servers again.
systemd-run --quiet --collect --unit=kube-endpoint-return --on-active=20min \
  --description='kbootstrap: use every API server again' /bin/sh -c "$kb_use_all"

kb_say() { echo "$1" | socat -t 5 - "UNIX-CONNECT:$kb_socket"; }

# haproxy answers only if something is wrong.
kb_said=$(kb_say "set server $kb_backend/$kb_server state drain")
[ -z "$kb_said" ] || {
  printf '%s\n' "$kb_said" >&2
  exit 1
}
if [ "$(uname -n)" = "$kb_server" ] && [ -e "$kb_keepalived" ]; then
  # keepalived's check now fails, so another control plane takes the virtual IP.
  : > "$kb_away"
  kb_ip=$(awk 'is_next { print $1; exit } $1 == "virtual_ipaddress" { is_next = 1 }' "$kb_keepalived")
  kb_has_moved() { [ -z "$(ip -o address show to "$kb_ip")" ]; }
  kb_until 10 0.2 kb_has_moved || :
fi
# Most requests end within a second. Only persistent connections are left then.
sleep 1
kb_say "shutdown sessions server $kb_backend/$kb_server" > /dev/null
