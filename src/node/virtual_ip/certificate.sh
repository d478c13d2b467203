# Gives the API server a certificate with the names that the inventory has now. It loads that without a restart. The generated
# function kb_write_config writes kubeadm's configuration.
kb_write_config
mkdir -m 700 "$KB_IN/pki"
cp -p /etc/kubernetes/pki/ca.crt /etc/kubernetes/pki/ca.key "$KB_IN/pki"
# kubeadm only creates a certificate that is missing, so it gets to see another folder.
# shellcheck disable=SC2016 # for the inner shell
kb_quietly unshare --mount sh -c \
  'mount --bind "$1/pki" /etc/kubernetes/pki && kubeadm init phase certs apiserver --config "$1/kubeadm.yaml"' sh "$KB_IN"
kb_new_aside -certificates
cp -p /etc/kubernetes/pki/apiserver.crt /etc/kubernetes/pki/apiserver.key "$kb_aside"
kb_write /etc/kubernetes/pki/apiserver.key 600 root:root cat "$KB_IN/pki/apiserver.key"
kb_write /etc/kubernetes/pki/apiserver.crt 644 root:root cat "$KB_IN/pki/apiserver.crt"
