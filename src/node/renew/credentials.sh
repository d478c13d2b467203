# Creates the kubelet's credentials with the CA's key, and kubelet.conf, as `kubeadm init` does on the first node.
mkdir -p /var/lib/kubelet/pki
(
  umask 077
  kubeadm kubeconfig user --config "$KB_IN/kubeadm.yaml" --org system:nodes --client-name "$kb_user" \
    > "$KB_IN/kubelet.conf"
  kb_pem=/var/lib/kubelet/pki/kubelet-client-$(date -u +%Y-%m-%d-%H-%M-%S).pem
  for kb_part in certificate key; do
    sed -n "s/^ *client-$kb_part-data: //p" "$KB_IN/kubelet.conf" | base64 -d
  done > "$kb_pem"
  sync -d "$kb_pem"
  ln -sfn "$kb_pem" /var/lib/kubelet/pki/kubelet-client-current.pem
)
kb_write /etc/kubernetes/kubelet.conf 600 root:root \
  sed 's|client-\([a-z]*\)-data: .*|client-\1: /var/lib/kubelet/pki/kubelet-client-current.pem|' "$KB_IN/kubelet.conf"
