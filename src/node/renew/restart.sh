# Restarts the components of a control plane one at a time, etcd first, and waits until each is healthy. Also checks
# that their ports use the new certificates. The generated functions kb_healthy_… tell whether a component is healthy.

# kb_container NAME: prints the id of the component's running container, if there is one.
kb_container() { crictl ps -q --name "^$1$" --state Running | head -n 1; }

# kb_restart NAME HEALTHY
kb_restart() {
  kb_name=$1 kb_healthy=$2
  kb_old=$(kb_container "$kb_name")
  [ -z "$kb_old" ] || crictl stop -t 30 "$kb_old" > /dev/null
  if ! kb_until 20 1 kb_restarted; then
    # kubelet delays the restart of containers that have stopped several times lately, in the end by minutes. A kubelet
    # that has just started doesn't.
    if [ "$kb_name" = etcd ]; then
      # An API server without etcd lets each request time out, and kubelet would make several before it starts etcd.
      for kb_server in $(kb_container kube-apiserver); do crictl stop -t 2 "$kb_server" > /dev/null || :; done
    fi
    systemctl restart kubelet.service
    kb_until 180 1 kb_restarted || {
      echo "$kb_name is not healthy with its new certificates" >&2
      crictl logs --tail 10 "$(crictl ps -a -q --name "^$kb_name$" | head -n 1)" >&2 || :
      exit 1
    }
  fi
}
kb_restarted() {
  kb_new=$(kb_container "$kb_name")
  [ -n "$kb_new" ] && [ "$kb_new" != "$kb_old" ] && "$kb_healthy"
}

# kb_check_port PORT FILE [OPTION…]: fails if the port doesn't use the certificate in the file. The options are for
# `openssl s_client`.
kb_check_port() {
  kb_port=$1 kb_file=$2
  shift 2
  kb_used=$(kb_served "$kb_port" "$@" | openssl x509 -noout -serial) || :
  if [ "$(openssl x509 -noout -serial -in "$kb_file")" != "$kb_used" ]; then
    echo "port $kb_port does not use the certificate in $kb_file" >&2
    exit 1
  fi
}

# Only as a static pod. The etcd service has a restart of its own.
if [ "$kb_layout" = stacked ]; then
  kb_restart etcd kb_healthy_etcd
  kb_check_port 2379 /etc/kubernetes/pki/etcd/server.crt -cert "$kb_client_certificate" -key "$kb_client_key"
fi
kb_restart kube-apiserver kb_healthy_kube_apiserver
kb_check_port 6443 /etc/kubernetes/pki/apiserver.crt
kb_restart kube-controller-manager kb_healthy_kube_controller_manager
kb_restart kube-scheduler kb_healthy_kube_scheduler
