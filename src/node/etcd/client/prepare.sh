# Prepares a control plane for kubeadm: creates the API server's client certificate for etcd with the generated function
# kb_sign, and waits until the node's own etcd member is healthy.
[ -s /etc/kubernetes/pki/apiserver-etcd-client.crt ] || kb_sign
kb_await_member 120 'etcd has no quorum: too few of its members are up'
