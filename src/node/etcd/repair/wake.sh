# Waits for the API server after its etcd member has come back. Its container may be waiting for a restart, by minutes in the end,
# and a running one pauses as long between attempts to connect.
if ! kb_until "$kb_patience" 1 kb_server_healthy; then
  for kb_server in $(crictl ps -q --name '^kube-apiserver$'); do crictl stop -t 2 "$kb_server" > /dev/null || :; done
  systemctl restart kubelet.service
  kb_until 180 1 kb_server_healthy || {
    echo "the API server isn't ready: see 'crictl logs' for kube-apiserver" >&2
    exit 1
  }
fi
