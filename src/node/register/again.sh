# Makes the kubelet register its node again, with the pod subnet that the cluster gives it now. The control plane continues.
#
# Generated functions: kb_forget_subnet, and kb_mark, which gives a control plane its labels and its taint.
trap 'systemctl start kubelet.service' EXIT
systemctl stop kubelet.service
kb_static=$(crictl pods -q --label tier=control-plane)
for kb_pod in $(crictl pods -q); do
  case $kb_static in *"$kb_pod"*) ;; *) crictl -t 60s rmp -f "$kb_pod" > /dev/null ;; esac
done
kb_forget_subnet
systemctl start kubelet.service

kb_registered() {
  kubectl --kubeconfig /etc/kubernetes/kubelet.conf --request-timeout 5s get node "$kb_node" > "$KB_IN/node.log" 2>&1
}
kb_until 120 0.5 kb_registered || {
  echo "the kubelet hasn't registered the node (journalctl -u kubelet):" >&2
  tail -n 3 "$KB_IN/node.log" >&2
  exit 1
}
kb_mark
