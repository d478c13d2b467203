# Points kubelet at the cluster's endpoint, like the kubelets of all other nodes.
kb_write /etc/kubernetes/kubelet.conf 600 root:root \
  sed "s|^\( *server:\) .*|\1 https://$kb_endpoint|" /etc/kubernetes/kubelet.conf
systemctl restart kubelet.service
