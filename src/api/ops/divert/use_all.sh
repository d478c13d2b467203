# Makes this node's proxy (haproxy) use all API servers, and lets it take the virtual IP. The text also becomes an argument in a
# systemd unit, where braces after a dollar sign would have another meaning.
rm -f "$kb_away"
for kb_each in $(
  echo "show servers state $kb_backend" |
    socat -t 5 - "UNIX-CONNECT:$kb_socket" |
    awk '$1 ~ /^[0-9]+$/ && NF > 5 { print $4 }'
); do
  echo "set server $kb_backend/$kb_each state ready" | socat -t 5 - "UNIX-CONNECT:$kb_socket"
done
