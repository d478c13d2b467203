# Makes a node a control plane. Its kubelet keeps running. The generated function kb_prepare_etcd waits until etcd is ready
# for it.

# Nothing uses these yet, and kubeadm would fail over a pair that an interrupted attempt has written only in part.
for kb_pair in $kb_pairs; do rm -f "/etc/kubernetes/pki/$kb_pair.crt" "/etc/kubernetes/pki/$kb_pair.key"; done
kb_prepare_etcd
kb_write "$KB_IN/kubeadm.yaml" 600 root:root printf %s "$kb_config"
# The next control plane only needs this one's etcd member. The health check waits for its API server.
if (kb_kubeadm join --config "$KB_IN/kubeadm.yaml" --skip-phases=kubelet-start,wait-control-plane \
  --ignore-preflight-errors=FileAvailable--etc-kubernetes-kubelet.conf,Port-10250,"$kb_folder_check") 2> "$KB_IN/errors"; then
  :
elif grep -q 'can only promote a learner member$' "$KB_IN/errors"; then
  # etcd has promoted the member, but answered too late. kubeadm 1.30 then repeats the request until it gives up.
  kb_kubeadm join phase control-plane-join mark-control-plane --config "$KB_IN/kubeadm.yaml"
else
  cat "$KB_IN/errors" >&2
  exit 1
fi
