# Makes the kubelet register its node again, with the pod subnet that the cluster gives it now. The control plane continues.
#
# Generated functions: kb_forget_subnet, kb_await_node, and kb_mark, which gives a control plane its labels and its taint.
trap 'systemctl start kubelet.service' EXIT
systemctl stop kubelet.service
kb_static=$(crictl pods -q --label tier=control-plane)
for kb_pod in $(crictl pods -q); do
  case $kb_static in *"$kb_pod"*) ;; *) crictl -t 60s rmp -f "$kb_pod" > /dev/null ;; esac
done
kb_forget_subnet
systemctl start kubelet.service
kb_await_node
kb_mark
