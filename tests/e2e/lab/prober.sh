#!/bin/sh
# prober.sh NAME URL [kept]: sends ten requests per second, over new connections or a persistent one, until /tmp/probe-stop
# exists. A failed request is repeated immediately, and counts as failed if that fails too. Counts are in /tmp/probe-NAME,
# failures with their time in /tmp/probe-NAME.log. Those list the servers of the local proxy, each with its state (2: it
# passes the health check) and 8 if kbootstrap has taken it out: cp1=2/0 cp2=0/8. They end with the load of the lab's machine.
# Counts are written to a file, so it does no harm that a pipeline has its own.
# shellcheck disable=SC2030,SC2031
name=$1 url=$2
asked=0 again=0 failed=0
: > "/tmp/probe-$name.log"
count() { echo "asked $asked retried $again failed $failed" > "/tmp/probe-$name"; }
note() { echo "$(date +%T.%3N) $*" >> "/tmp/probe-$name.log"; }
servers() {
  echo 'show servers state api-servers' | socat -t 1 - UNIX-CONNECT:/run/kube-endpoint/admin.sock 2> /dev/null |
    awk '$1 ~ /^[0-9]+$/ && NF > 6 { printf " %s=%s/%s", $4, $6, $7 }'
}
# All nodes share one machine, so they stall together. Prints how much of the last ten seconds tasks have waited for each
# resource, and the CPU time that the hypervisor has withheld since the boot.
load() {
  awk '$1 == "some" { name = FILENAME; sub(/.*\//, "", name); printf " %s=%d%%", name, substr($2, 7) }
    $1 == "cpu" { printf " stolen=%.1fs", $9 / 100 }' /proc/stat /proc/pressure/* 2> /dev/null
}
ask() { curl -q -sSk --noproxy '*' --max-time 3 -o /dev/null -w '%{http_code} %{time_total}' "$url" 2>&1; }
series() {
  stdbuf -oL curl -q -sk --http1.1 --noproxy '*' --max-time 3 --rate 10/s -o /dev/null "$@" \
    -w '%{http_code} %{num_connects} %{time_total} %{errormsg}\n' "$url?probe=[1-50]"
}

# On a persistent connection, the next request is the retry. It uses the same connection (0 new ones) if the API server itself
# has answered with an error.
if [ "${3-}" = kept ]; then
  before=ok
  while [ ! -e /tmp/probe-stop ]; do
    series
  done | while read -r response; do
    asked=$((asked + 1))
    case $response in
      200*) before=ok ;;
      *)
        if [ $before = ok ]; then again=$((again + 1)) before=failed; note "retried: $response"; else failed=$((failed + 1)); note "failed: $response$(servers)$(load)"; fi
        ;;
    esac
    count
  done
  exit
fi

# One process for each request would take a large part of the lab's CPUs. A series ends at its first failure.
while [ ! -e /tmp/probe-stop ]; do
  series --fail --fail-early --no-sessionid --header 'Connection: close' > "/tmp/probe-$name.series"
  while read -r response; do
    asked=$((asked + 1))
    case $response in 200*) continue ;; esac
    retry=$(ask)
    again=$((again + 1))
    note "retried: $response"
    case $retry in 200*) continue ;; esac
    failed=$((failed + 1))
    note "failed: $retry$(servers)$(load)"
    sleep 0.1
  done < "/tmp/probe-$name.series"
  count
done
