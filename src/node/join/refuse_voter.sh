# Fails if this machine is a voting member of etcd, because then the quorum depends on its files. Also fails if etcd
# doesn't answer although this control plane has a client certificate. Expects the functions of `etcd::membership`.
if [ -s "$kb_client_certificate" ]; then
  kb_list=$(kb_members)
  if kb_votes "$(printf '%s\n' "$kb_list" | kb_own)"; then
    echo 'this machine is a voting member of etcd; nothing was changed' >&2
    exit 1
  fi
fi
