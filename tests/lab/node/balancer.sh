# shellcheck shell=bash
# A load balancer for the API, outside the nodes: HAProxy at api.lab.test:6443, set up as docs/inventory.md asks.

balancer_start() {
  local config=$STATE/services/balancer.cfg start=$SECONDS
  in_lab ip addr add 10.77.0.4/24 dev "$ID-br0"
  cat > "$config" << C
global
  maxconn 1000
  log stdout format raw daemon
defaults
  mode tcp
  log global
  option dontlog-normal
  timeout connect 5s
  timeout client 1h
  timeout server 1h
listen api
  bind 10.77.0.4:6443
  source 10.77.0.4
  balance roundrobin
  option httpchk GET /readyz
  default-server check check-ssl verify none inter 2s on-marked-down shutdown-sessions
C
  awk '$3 == "control-plane" { print "  server", $1, $2 ":6443" }' "$STATE/nodes" >> "$config"
  service balancer haproxy -db -f "$config"
  until [ -n "$(in_lab ss -Hltn src 10.77.0.4:6443)" ]; do
    ((SECONDS - start < 60)) || { tail -n 5 "$STATE/services/balancer.log" >&2; die "the load balancer doesn't respond"; }
    sleep 0.1
  done
}
