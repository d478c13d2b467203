# Checks again that init never finished: etcd has no data, or the API server or etcd reports that `kubeadm-config`
# doesn't exist. No answer proves nothing.
kb_unfinished() {
  if [ ! -e "$kb_etcd_data/member" ]; then return 0; fi
  if [ "$kb_etcd_data" = "$kb_stacked_data" ] && kb_etcd_is_blank; then return 0; fi
  for kb_conf in /etc/kubernetes/super-admin.conf /etc/kubernetes/admin.conf; do
    if [ ! -s "$kb_conf" ]; then continue; fi
    kb_answer=$(kubectl --kubeconfig "$kb_conf" --server "$kb_server" --request-timeout=5s \
      -n kube-system get configmap kubeadm-config -o name 2>&1) && return 1
    case $kb_answer in *'(NotFound)'*) return 0 ;; esac
  done
  kb_answer=$(kb_ask_for_config) || return 1
  case $kb_answer in
    *'"count"'*) return 1 ;;
    *'"header"'*) return 0 ;;
    *) return 1 ;;
  esac
}
if ! kb_unfinished; then
  echo 'it is no longer certain that the cluster was never created; nothing was changed' >&2
  exit 1
fi
