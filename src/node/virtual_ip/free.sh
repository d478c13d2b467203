# Fails if a machine in the subnet has the address $kb_ip. Whatever its firewall drops, it answers the kernel's question for its
# MAC address.
ip neighbour flush to "$kb_ip" > /dev/null 2>&1 || :
curl -q -s --noproxy '*' --max-time 2 -o /dev/null "telnet://$kb_address" < /dev/null || :
kb_mac=$(ip neighbour show to "$kb_ip" nud reachable | sed -n 's/.* lladdr \([^ ]*\).*/\1/p')
if [ -n "$kb_mac" ]; then
  echo "the machine with the MAC address $kb_mac already has the virtual IP $kb_ip: choose another one." \
    'If that is a router that answers for free addresses too, pass --skip-check virtual-ip' >&2
  exit 1
fi
