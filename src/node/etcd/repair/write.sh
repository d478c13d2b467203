# Lets kubeadm write etcd's manifest again, from its configuration in $KB_IN. Keeps a copy of the old file.
kb_new_aside -etcd
cp -p "$kb_manifest" "$kb_aside/"
kb_quietly kubeadm init phase etcd local --config "$KB_IN/kubeadm.yaml"
kb_flush
