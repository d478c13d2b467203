# Waits until the kubelet has registered the node $kb_node.
kb_registered() {
  kubectl --kubeconfig /etc/kubernetes/kubelet.conf --request-timeout 5s get node "$kb_node" > "$KB_IN/node.log" 2>&1
}
kb_until "$kb_patience" 0.5 kb_registered || {
  echo "the kubelet hasn't registered the node (journalctl -u kubelet):" >&2
  tail -n 3 "$KB_IN/node.log" >&2
  exit 1
}
