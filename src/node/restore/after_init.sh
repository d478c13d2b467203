# Deletes the Node objects of the old control planes. Those in the inventory join again.
kb_kubectl() { kubectl --kubeconfig /etc/kubernetes/admin.conf --request-timeout 30s "$@"; }
kb_nodes=$(kb_kubectl get nodes -l node-role.kubernetes.io/control-plane -o name)
for kb_node in $kb_nodes; do
  [ "$kb_node" = "node/$kb_own_name" ] || kb_kubectl delete "$kb_node" --wait=false > /dev/null
done
# The snapshot says that all nodes have passed the health check. The restored cluster has to show that again.
kb_tested=$(kb_kubectl -n kube-system get configmap kbootstrap-tested --ignore-not-found -o name)
[ -z "$kb_tested" ] || kb_kubectl -n kube-system patch "$kb_tested" --type merge -p '{"data":null}' > /dev/null
