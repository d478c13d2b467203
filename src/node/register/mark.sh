# Marks this node as a control plane, as kubeadm did when it joined. The label comes last, because it shows that this is done.
# Before 1.34, `kubeadm upgrade` needs the annotation.
[ -z "$kb_socket" ] || kb_quietly kubectl --kubeconfig /etc/kubernetes/admin.conf annotate --overwrite node "$kb_node" \
  "kubeadm.alpha.kubernetes.io/cri-socket=$kb_socket"
kb_quietly kubeadm init phase mark-control-plane --config "$KB_IN/kubeadm.yaml"
