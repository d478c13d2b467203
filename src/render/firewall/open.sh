# Opens the ports that the cluster needs in this machine's own firewall, or closes them again: `open` or `close`.
# `keep` opens them every 30 seconds, because loading the rules of nftables or iptables deletes these.
#
# $kb_openings has a line for each source: its address or network, tcp or udp, and the ports, or the number of another protocol
# and `all`. The rules are inserted first into every chain that filters packets. In a table of our own they would have no
# effect, because a packet that any chain drops is gone.
set -eu
kb_action=$1
if [ "$kb_action" = keep ]; then
  # This reads the file again, which may have changed.
  while sleep 30; do sh "$0" open || :; done
  exit
fi

# kb_of FAMILY: the openings for sources of this family, ip or ip6.
kb_of() { printf '%s\n' "$kb_openings" | awk -v wanted="$1" '(index($1, ":") ? "ip6" : "ip") == wanted'; }

# kb_iptables TOOL FAMILY: for iptables, and so for ufw.
kb_iptables() {
  command -v "$1" > /dev/null || return 0
  if [ "$kb_action" = open ]; then
    [ -n "$(kb_of "$2")" ] || return 0
    # This replaces the content of the chain.
    {
      printf '*filter\n:KBOOTSTRAP - [0:0]\n'
      kb_of "$2" | sed 's/\(.*\) \(.*\) \(.*\)/-A KBOOTSTRAP -s \1 -p \2 -m multiport --dports \3 -j ACCEPT/; s/ -m multiport --dports all//'
      echo COMMIT
    } | "$1-restore" -w --noflush
    "$1" -w -C INPUT -j KBOOTSTRAP 2> /dev/null || "$1" -w -I INPUT -j KBOOTSTRAP
  else
    for kb_change in '-D INPUT -j KBOOTSTRAP' '-F KBOOTSTRAP' '-X KBOOTSTRAP'; do
      # shellcheck disable=SC2086 # options
      "$1" -w $kb_change 2> /dev/null || :
    done
  fi
}

# kb_chains: hook, family, table and name of each chain of nftables that filters packets to this machine or to its pods.
# iptables and kube-proxy can use nftables, too, and their chains are left out.
kb_chains() {
  nft list chains | awk '
    $1 == "table" { family = $2; table = $3 }
    $1 == "chain" { chain = $2 }
    (family " " table " " chain) ~ /^ip6? (filter|mangle|security) (INPUT|FORWARD)$/ { next }
    $1 == "type" && $2 == "filter" && $4 ~ /^(input|forward)$/ && family ~ /^(inet|ip|ip6)$/ &&
      table != "kube-proxy" { print $4, family, table, chain }'
}

# kb_rules HOOK FAMILY: what a chain must accept, in the syntax of nftables.
kb_rules() {
  kb_rest='\2 dport { \3 }'
  if [ "$1" = forward ]; then
    # Pods get answers, connections to Services, and connections from nodes and pods. For iptables, the pod network and
    # kube-proxy add their own rules.
    kb_pods='{ "cni0", "flannel.1", "flannel-v6.1", "kube-bridge" }'
    kb_rest="oifname $kb_pods"
    printf '%s accept\n' "iifname $kb_pods" "$kb_rest ct state established,related" "$kb_rest ct status dnat"
  fi
  for kb_family in ip ip6; do
    case $2 in
      inet | "$kb_family")
        kb_of "$kb_family" | sed "s/\(.*\) \(.*\) \(.*\)/$kb_family saddr \1 $kb_rest accept/" |
          sed 's/\([0-9]*\) dport { all }/meta l4proto \1/' | uniq
        ;;
    esac
  done
}

# kb_chain HOOK FAMILY TABLE CHAIN: a chain of ours in the same table has the rules, and this one jumps there.
kb_chain() {
  kb_own="$2 $3 kbootstrap_$1"
  kb_unjump=$(nft -a list chain "$2" "$3" "$4" | sed -n "s|.*jump kbootstrap_$1 # |delete rule $2 $3 $4 |p")
  if [ "$kb_action" = open ]; then
    {
      printf '%s\n' "add chain $kb_own" "flush chain $kb_own"
      kb_rules "$1" "$2" | sed "s|^|add rule $kb_own |"
      [ -n "$kb_unjump" ] || echo "insert rule $2 $3 $4 jump kbootstrap_$1"
    } | nft -f -
  else
    printf '%s\n' "$kb_unjump" | nft -f -
    # If another chain still jumps there, it goes with that one.
    printf '%s\n' "flush chain $kb_own" "delete chain $kb_own" | nft -f - 2> /dev/null || :
  fi
}

kb_iptables iptables ip
kb_iptables ip6tables ip6
if command -v nft > /dev/null; then
  kb_chains | while read -r kb_hook kb_family kb_table kb_name; do
    kb_chain "$kb_hook" "$kb_family" "$kb_table" "$kb_name"
  done
fi
