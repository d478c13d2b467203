# shellcheck shell=bash
# The isolated network: a namespace with one bridge per subnet and no link to the outside. It contains the services and the
# program under test. Each container has its own namespace, connected with a veth pair. Each VM has a tap device.
#   10.77.0.1 name server and gateway, .2 registry, .3 packages, .4 load balancer; nodes .11… and .21…
#   with --subnets 2, every second node is in 10.77.1.0/24, and the lab routes between the two.
#   with --dual-stack, 10.77.0.N also has fd00:77:1::N, and 10.77.1.N fd00:77:2::N. The services have only IPv4.

# network_make SUBNETS STRICT DUAL_STACK
network_make() {
  local subnets=$1 strict=$2 dual_stack=$3 i bridge
  ip netns add "$NETNS"
  in_lab ip link set lo up
  for ((i = 0; i < subnets; i++)); do
    bridge=$ID-br$i
    # Without an address of its own, a bridge takes the lowest one of its ports. Nodes would then lose the services for a while
    # when another node comes or goes.
    in_lab ip link add "$bridge" address "02:00:0a:4d:0$i:01" type bridge
    in_lab ip link set "$bridge" up
    in_lab ip addr add "10.77.$i.1/24" dev "$bridge"
    if [ "$dual_stack" = 1 ]; then in_lab ip addr add "fd00:77:$((i + 1))::1/64" dev "$bridge" nodad; fi
  done
  in_lab ip addr add 10.77.0.2/24 dev "$ID-br0"
  in_lab ip addr add 10.77.0.3/24 dev "$ID-br0"
  if [ "$subnets" -gt 1 ]; then in_lab sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1; fi
  # Bridged packets must not pass the lab's own IP rules. Broken links are cut on the bridge itself.
  in_lab sysctl -qw net.bridge.bridge-nf-call-iptables=0 net.bridge.bridge-nf-call-ip6tables=0 2> /dev/null || true
  in_lab nft -f - <<< "
    table bridge faults {
      chain forward { type filter hook forward priority 0; }
      chain input { type filter hook input priority 0; }
      chain output { type filter hook output priority 0; }
    }
    table bridge sources { chain prerouting { type filter hook prerouting priority -300; }; }
    table inet faults { chain forward { type filter hook forward priority 0; }; }"
  if [ "$strict" = 1 ]; then touch "$STATE/strict-sources"; fi
  if [ "$dual_stack" = 1 ]; then touch "$STATE/dual-stack"; fi
}

# node_mac NODE: always the same, or other nodes couldn't reach it for half a minute after a reboot.
node_mac() {
  local address
  address=$(node_address "$1")
  printf '02:00:0a:4d:%02x:%02x' "$(node_field "$1" 5)" "${address##*.}"
}

# network_attach NODE: creates the node's link, and the namespace of a container. A VM configures its network itself.
network_attach() {
  local node=$1 address subnet link=$ID-$1 ns=$NETNS-$1
  address=$(node_address "$node") subnet=$(node_field "$node" 5)
  if is_vm "$node"; then
    in_lab ip tuntap add dev "$link" mode tap
  else
    ip netns add "$ns"
    in_lab ip link add "$link" type veth peer name eth0 address "$(node_mac "$node")" netns "$ns"
  fi
  in_lab ip link set "$link" master "$ID-br$subnet" up
  if ! is_vm "$node"; then
    ip -n "$ns" addr add "$address/24" dev eth0
    ip -n "$ns" link set lo up
    ip -n "$ns" link set eth0 up
    ip -n "$ns" route add default via "10.77.$subnet.1"
    if [ -f "$STATE/dual-stack" ]; then
      ip -n "$ns" addr add "$(node_address6 "$node")/64" dev eth0 nodad
      ip -n "$ns" -6 route add default via "fd00:77:$((subnet + 1))::1"
    fi
  fi
  # Drop packets with unexpected source addresses, as clouds do (such as those of pods without a tunnel).
  if [ -f "$STATE/strict-sources" ]; then
    in_lab nft "add rule bridge sources prerouting iifname $link ether type ip ip saddr != { $address, 0.0.0.0 } drop"
    in_lab nft "add rule bridge sources prerouting iifname $link ether type ip6 ip6 saddr != { $(node_address6 "$node"), fe80::/10, :: } drop"
  fi
  if [ -f "$STATE/node/$node/cut" ]; then network_cut "$node"; fi
}

network_detach() {
  local node=$1
  in_lab ip link del "$ID-$node" 2> /dev/null || true
  if [ -e "/run/netns/$NETNS-$node" ]; then ip netns del "$NETNS-$node"; fi
  remove_rules bridge sources prerouting "\"$ID-$node\""
}

# The link stays up, as with a broken switch: packets leave, but nothing comes back.
network_cut() {
  touch "$STATE/node/$1/cut"
  in_lab ip link set "$ID-$1" nomaster
}
network_heal() {
  rm -f "$STATE/node/$1/cut"
  in_lab ip link set "$ID-$1" master "$ID-br$(node_field "$1" 5)"
  network_heal_lab "$1"
  remove_rules bridge faults forward "\"$ID-$1\""
  remove_rules inet faults forward "$(node_address "$1" | sed 's/\./\\./g')|$(node_address6 "$1") "
}

# The lab itself: the program under test, and the services.
LAB_ADDRESSES='{ 10.77.0.1, 10.77.0.2, 10.77.0.3, 10.77.1.1 }'
LAB_ADDRESSES6='{ fd00:77:1::1, fd00:77:2::1 }'

network_cut_lab() {
  network_heal_lab "$1"
  in_lab nft -f - << RULES
    add rule bridge faults input iifname $ID-$1 ether type ip ip daddr $LAB_ADDRESSES drop
    add rule bridge faults output oifname $ID-$1 ether type ip ip saddr $LAB_ADDRESSES drop
    add rule bridge faults input iifname $ID-$1 ether type ip6 ip6 daddr $LAB_ADDRESSES6 meta l4proto tcp drop
    add rule bridge faults output oifname $ID-$1 ether type ip6 ip6 saddr $LAB_ADDRESSES6 meta l4proto tcp drop
RULES
}
network_heal_lab() {
  remove_rules bridge faults input "\"$ID-$1\""
  remove_rules bridge faults output "\"$ID-$1\""
}

# Cuts only the connection between two nodes. All others can reach both.
network_cut_pair() {
  local a=$ID-$1 b=$ID-$2 x y
  x=$(node_address "$1") y=$(node_address "$2")
  network_heal_pair "$1" "$2"
  in_lab nft -f - << RULES
    add rule bridge faults forward iifname $a oifname $b drop
    add rule bridge faults forward iifname $b oifname $a drop
    add rule inet faults forward ip saddr $x ip daddr $y drop
    add rule inet faults forward ip saddr $y ip daddr $x drop
    add rule inet faults forward ip6 saddr $(node_address6 "$1") ip6 daddr $(node_address6 "$2") drop
    add rule inet faults forward ip6 saddr $(node_address6 "$2") ip6 daddr $(node_address6 "$1") drop
RULES
}
network_heal_pair() {
  local x y
  x=$(node_address "$1" | sed 's/\./\\./g') y=$(node_address "$2" | sed 's/\./\\./g')
  remove_rules bridge faults forward "\"$ID-$1\" .*\"$ID-$2\"|\"$ID-$2\" .*\"$ID-$1\""
  remove_rules inet faults forward "$x ip daddr $y |$y ip daddr $x "
  x=$(node_address6 "$1") y=$(node_address6 "$2")
  remove_rules inet faults forward "$x ip6 daddr $y |$y ip6 daddr $x "
}

# remove_rules FAMILY TABLE CHAIN PATTERN
remove_rules() {
  local handle
  in_lab nft -a list chain "$1" "$2" "$3" 2> /dev/null | grep -E -- "$4" | sed -n 's/.*# handle //p' | while read -r handle; do
    in_lab nft delete rule "$1" "$2" "$3" handle "$handle"
  done || true
}

# network_remove: removes the lab's namespaces, including their bridges, links and rules.
network_remove() {
  local file
  for file in /run/netns/"$NETNS" /run/netns/"$NETNS"-*; do
    if [ -e "$file" ]; then ip netns del "${file##*/}" 2> /dev/null || rm -f "$file"; fi
  done
}
