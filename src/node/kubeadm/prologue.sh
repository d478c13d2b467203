# The start of scripts that run kubeadm. Turns off proxies between kubeadm and the cluster, and reads the run's token.
# Only `init` has one.
unset http_proxy https_proxy all_proxy no_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY NO_PROXY
[ -e "$KB_IN/token" ] || : > "$KB_IN/token"
# shellcheck disable=SC2034 # The generated commands that write kubeadm's files use it.
kb_token=$(cat "$KB_IN/token")

# kb_kubeadm ARGUMENT…: runs kubeadm with its output in a private file, because `init` prints the token. After a
# failure, prints the last lines without the token. They are few, so that kubeadm's own error on standard error stays
# visible above them. grep reads the token from a file, because every user of the machine can see its arguments.
kb_kubeadm() {
  kb_flushing kubeadm "$@" > "$KB_IN/kubeadm.log" || {
    kb_status=$?
    grep -v -F -f "$KB_IN/token" "$KB_IN/kubeadm.log" | tail -n 6 >&2
    exit "$kb_status"
  }
  # kubeadm lets everyone read it.
  chmod -f 600 /var/lib/kubelet/config.yaml || :
}
