# Renews all certificates of a control plane and their keys, and keeps a copy of the old ones. The generated function
# kb_write_config writes kubeadm's configuration.
kb_new_aside -certificates
cp -a /etc/kubernetes "$kb_aside/kubernetes"
kb_write_config
kb_kubeadm() {
  kubeadm "$@" --config "$KB_IN/kubeadm.yaml" > "$KB_IN/kubeadm.log" 2>&1 || {
    tail -n 8 "$KB_IN/kubeadm.log" >&2
    return 1
  }
}
kb_kubeadm certs renew all

# kb_move FROM TO: moves a certificate and its key, unless an interrupted run has already removed them.
kb_move() {
  for kb_part in crt key; do
    if [ -e "$1.$kb_part" ]; then mv "$1.$kb_part" "$2.$kb_part"; fi
  done
}

# The renewal copies the names and addresses of the old certificates. Server certificates must have those that the
# inventory has now, so they are created again. kubeadm only does that if there are none.
for kb_server in $kb_servers; do
  kb_file=/etc/kubernetes/pki/$kb_server
  # The phase for etcd/server is etcd-server.
  kb_phase=$(echo "$kb_server" | tr / -)
  kb_move "$kb_file" "$KB_IN/$kb_phase"
  kb_kubeadm init phase certs "$kb_phase" || {
    kb_move "$KB_IN/$kb_phase" "$kb_file"
    exit 1
  }
done
kb_flush
