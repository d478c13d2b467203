# Runs `kubeadm upgrade` between two stamps, which record that it started and that it finished. $kb_verb is `apply` on
# the first control plane, and `node` elsewhere. $kb_same_etcd isn't empty if etcd keeps its version: then it isn't
# restarted, and only its certificates are renewed.

# Requests to the cluster's endpoint must never go through a proxy from root's environment.
unset http_proxy https_proxy all_proxy no_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY NO_PROXY

kb_write "$kb_stamp" 644 root:root echo "$kb_tag $kb_begun"

# kubeadm 1.34 creates this file, but a worker may skip that version. Later ones would guess the container runtime
# (`GetNodeRegistration` in cmd/kubeadm/app/util/config/cluster.go).
if [ "$kb_minor" -gt 34 ] && [ ! -e /var/lib/kubelet/instance-config.yaml ]; then
  kb_write /var/lib/kubelet/instance-config.yaml 644 root:root printf '%s\n' 'apiVersion: kubelet.config.k8s.io/v1beta1' \
    'kind: KubeletConfiguration' "containerRuntimeEndpoint: $kb_socket"
fi
# Earlier ones read it from this annotation, which a Node object lacks if it was deleted and registered again.
if [ "$kb_minor" -le 34 ] && [ ! -e /var/lib/kubelet/instance-config.yaml ]; then
  kubectl --kubeconfig /etc/kubernetes/kubelet.conf --request-timeout 10s annotate node "$kb_node" \
    "kubeadm.alpha.kubernetes.io/cri-socket=$kb_socket" > /dev/null 2>&1 || :
fi

set -- --ignore-preflight-errors="$kb_ignored"
if [ "$kb_verb" = apply ]; then set -- "$kb_tag" --yes "$@"; fi
if [ -n "$kb_same_etcd" ]; then set -- "$@" --etcd-upgrade=false; fi
if [ -n "$kb_coredns_patch" ]; then
  kb_write "$KB_IN/patches/corednsdeployment+strategic.json" 600 root:root printf %s "$kb_coredns_patch"
  set -- "$@" --patches="$KB_IN/patches"
fi
# This phase would point kubelet at the local API server.
if [ "$kb_local_mode" = true ]; then set -- "$@" --skip-phases=kubeconfig; fi
# Before 1.32, kubeadm leaves out kube-proxy if its ConfigMap is missing (kubernetes/kubeadm#3137).
if [ "$kb_kube_proxy" = false ] && [ "$kb_minor" -ge 32 ]; then set -- "$@" --skip-phases=addon/kube-proxy; fi
kb_flushing kubeadm upgrade "$kb_verb" "$@"
if [ -n "$kb_same_etcd" ]; then
  for kb_name in etcd-server etcd-peer etcd-healthcheck-client; do kubeadm certs renew "$kb_name" > /dev/null; done
fi
# kubeadm copies all of etcd's data for each upgrade, and never deletes it. kbootstrap has taken a snapshot.
find /etc/kubernetes -path '/etc/kubernetes/tmp/kubeadm-backup-etcd-*' -prune -newer "$kb_stamp" -exec rm -rf {} +

[ ! -e /var/lib/kubelet/kubeadm-flags.env ] || sed -i "$kb_pause_edit" /var/lib/kubelet/kubeadm-flags.env

kb_flush
kb_write "$kb_stamp" 644 root:root echo "$kb_tag $kb_verb"
