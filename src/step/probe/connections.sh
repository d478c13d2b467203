# Tests whether this node reaches the other nodes. $kb_targets has a line for each: its address, TCP ports, its name, and
# what to do if it doesn't answer.
#
# No program has to listen there: for a closed port, the machine itself answers with a TCP reset. A firewall stays
# silent or answers with ICMP.
#
# The limit includes several lost packets, and the time that a slow machine needs to start all these programs.
kb_limit_s=10

# kb_connect ADDRESS PORT: prints the port if there is no answer. bash can connect without any other program.
kb_connect() {
  kb_status=0
  # shellcheck disable=SC2016 # for bash
  kb_said=$(LC_ALL=C timeout "$kb_limit_s" bash -c 'exec 3<> "/dev/tcp/$0/$1"' "$1" "$2" 2>&1) || kb_status=$?
  case $kb_status:$kb_said in
    124:* | *'No route to host'* | *' unreachable'* | *'timed out'*) echo "$2" ;;
  esac
}

# kb_icmp: prints how often this machine has received "destination unreachable".
kb_icmp() {
  grep -hs ^Icmp /proc/net/snmp /proc/net/snmp6 | awk '
    $1 == "Icmp:" && column { sum += $column }
    $1 == "Icmp:" { for (i = 2; i <= NF; i++) if ($i == "InDestUnreachs") column = i }
    $1 == "Icmp6InDestUnreachs" { sum += $2 }
    END { print sum }'
}

# kb_silent ADDRESS PORT…: prints the ports without an answer.
kb_silent() {
  kb_to=$1
  shift
  for kb_port; do kb_connect "$kb_to" "$kb_port" & done
}

# kb_rejected ADDRESS PORT…: prints the ports that a firewall rejects. Programs get "connection refused" as for a closed port, so
# only the kernel's counter tells. It must grow every time, because other programs also cause such answers.
kb_rejected() {
  kb_to=$1
  shift
  for kb_port; do
    for _ in 1 2 3; do
      kb_last=$(kb_icmp)
      kb_connect "$kb_to" "$kb_port" > /dev/null
      [ "$(kb_icmp)" != "$kb_last" ] || continue 2
    done
    echo "$kb_port"
  done
}

# kb_check TEST COUNT: tests this many targets at a time, and prints a line for each one with blocked ports.
kb_check() {
  printf '%s\n' "$kb_targets" | {
    kb_count=0
    while read -r kb_address kb_ports kb_name kb_advice; do
      {
        # shellcheck disable=SC2046 # numbers
        kb_blocked=$("$1" "$kb_address" $(echo "$kb_ports" | tr , ' ') | sort -n | paste -s -d , -)
        [ -z "$kb_blocked" ] || echo "$kb_node can't reach $kb_name ($kb_address) on TCP port $kb_blocked: $kb_advice"
      } &
      kb_count=$((kb_count + 1))
      [ $((kb_count % $2)) != 0 ] || wait
    done
    wait
  } | sort
}

kb_before=$(kb_icmp)
kb_found=$(kb_check kb_silent 50)
if [ -z "$kb_found" ] && [ "$(kb_icmp)" != "$kb_before" ]; then kb_found=$(kb_check kb_rejected 1); fi
if [ -n "$kb_found" ] && [ -n "$kb_remark" ]; then
  printf '%s\n' "$kb_found" | sed "s/^/$kb_remark/"
elif [ -n "$kb_found" ]; then
  printf '%s\n' "$kb_found" >&2
  exit 1
fi
