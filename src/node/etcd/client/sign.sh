# Creates the API server's client certificate for etcd, or replaces it.
#
# kubeadm creates it like a control plane's other certificates, if it finds the CA. So it gets a folder with only that.
rm -rf "$KB_IN/etcd-client"
mkdir -m 700 "$KB_IN/etcd-client" "$KB_IN/etcd-client/etcd"
# On a machine prepared by an older version of kbootstrap, the CA's key is where kubeadm reads it until `up` has moved
# it.
[ -s "$kb_ca_key" ] || kb_ca_key=/etc/kubernetes/pki/etcd/ca.key
ln -s "$kb_ca_key" "$KB_IN/etcd-client/etcd/ca.key"
ln -s /etc/kubernetes/pki/etcd/ca.crt "$KB_IN/etcd-client/etcd/ca.crt"
kubeadm init phase certs apiserver-etcd-client --cert-dir "$KB_IN/etcd-client" --kubernetes-version "$kb_version" \
  > /dev/null
kb_write /etc/kubernetes/pki/apiserver-etcd-client.key 600 root:root cat "$KB_IN/etcd-client/apiserver-etcd-client.key"
kb_write /etc/kubernetes/pki/apiserver-etcd-client.crt 644 root:root cat "$KB_IN/etcd-client/apiserver-etcd-client.crt"
rm -rf "$KB_IN/etcd-client"
