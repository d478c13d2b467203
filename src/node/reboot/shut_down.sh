# Reboots this machine. Runs in a unit of its own, so that a lost connection doesn't stop it halfway.

# The script that started this one is still sending its answer.
sleep 2
if [ -e /etc/kubernetes/manifests/kube-apiserver.yaml ]; then
  # An API server that ends while etcd and the network still run removes itself from the Service `kubernetes`. Otherwise,
  # pods try its address until its lease has expired. It serves for ten more seconds, and then finishes open requests.
  systemctl stop kubelet.service
  crictl ps -q --name '^kube-apiserver$' | xargs -r crictl -t 30s stop -t 15
fi
if systemctl reboot; then
  # Until systemd stops it, this unit tells other runs that the machine is going down.
  sleep 600
fi
systemctl start kubelet.service
