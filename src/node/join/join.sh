# Makes the machine a node, whatever its role is.
#
# Generated functions: kb_write_certificates writes the CA certificate and the one that the kubelet serves with, and
# kb_write_credentials the one with which it connects to API servers. kubeadm uses that, too. kb_await_node waits for
# its Node object.
if [ -e /etc/kubernetes/kubelet.conf ]; then
  echo 'this machine already has a kubelet.conf; nothing was changed' >&2
  exit 1
fi

kb_write_certificates

# shellcheck disable=SC2174 # /run always exists.
mkdir -p -m 700 /run/kbootstrap
# If kubeadm fails before it has written the kubelet's configuration, kubelet.conf gets another name. Otherwise, a node whose
# Node object already exists would look as if it had joined. The renamed file still shows that a join has begun: the next run
# moves everything aside that kubeadm has written, because kubeadm refuses to start again over some of it.
kb_clean_up() {
  rm -f "$kb_discovery"
  if [ ! -e /var/lib/kubelet/config.yaml ] && [ -e /etc/kubernetes/kubelet.conf ]; then
    mv -f /etc/kubernetes/kubelet.conf /etc/kubernetes/unfinished.conf
  fi
}
trap kb_clean_up EXIT
kb_write_credentials
kb_write "$kb_discovery" 600 root:root printf %s "$kb_discovery_conf"

# kubeadm refuses to join with the name of a node that is Ready, and a node stays Ready for 40 s after the kubelet of an
# earlier attempt has stopped. The Node object itself stays, with everything that others wrote into it.
kb_not_ready() {
  [ "$(kubectl --kubeconfig "$kb_discovery" --request-timeout 5s get node "$kb_node" \
    -o 'jsonpath={.status.conditions[?(@.type=="Ready")].status}' 2> /dev/null)" != True ]
}
if [ "$kb_rejoins" = true ]; then
  kb_until 120 1 kb_not_ready || {
    echo "node $kb_node is Ready although no kubelet runs here: check whether it is another machine" >&2
    exit 1
  }
fi

kb_write "$KB_IN/kubeadm.yaml" 600 root:root printf %s "$kb_config"
kb_write /etc/kubernetes/kubelet.conf 600 root:root printf %s "$kb_conf"
kb_ignored=FileAvailable--etc-kubernetes-kubelet.conf
if [ "$kb_role" = control-plane ]; then kb_ignored=$kb_ignored,FileAvailable--etc-kubernetes-pki-ca.crt; fi
kb_kubeadm join --config "$KB_IN/kubeadm.yaml" --ignore-preflight-errors="$kb_ignored"

# kubeadm doesn't wait until the kubelet has registered the node, which the next steps change.
kb_await_node
