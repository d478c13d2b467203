# Functions that call etcd on the leading control plane. `render::etcd::credentials` sets the client certificate.

# kb_healthcheck: makes sure that the client certificate exists. This node has the CA's key, so it can sign the
# certificate itself. A member that runs as a service already has its own.
kb_healthcheck() {
  if [ "$kb_etcd_layout" = service ] || [ -s "$kb_etcd_crt" ]; then return 0; fi
  printf %s "$kb_keys_config" > "$KB_IN/keys.yaml"
  kubeadm init phase certs etcd-healthcheck-client --config "$KB_IN/keys.yaml" > /dev/null
}

# kb_ask URL [OPTION…]: calls an etcd member, and doesn't wait long for the answer.
kb_ask() { kb_etcd "$@" --max-time 5; }

# kb_members: prints etcd's members, one line of JSON each, which begins with the ID.
kb_members() { kb_ask "$kb_url/v3/cluster/member/list" -d '{}' | sed 's/{"ID"/\n&/g' | grep '^{"ID"'; }

# kb_settled: whether every member has started, votes and is healthy. Sets $kb_list.
kb_settled() {
  kb_list=$(kb_members) || return 1
  case $kb_list in *'"isLearner":true'*) return 1 ;; esac
  # A member that has never started has neither a name nor client URLs.
  if printf '%s\n' "$kb_list" | grep -qv '"name":"..*"clientURLs"'; then return 1; fi
  for kb_client_url in $(printf '%s\n' "$kb_list" | sed 's/.*"clientURLs":\["\([^"]*\)".*/\1/'); do
    case $(kb_ask "$kb_client_url/health?exclude=NOSPACE") in
      *'"health":"true"'*) ;;
      *) return 1 ;;
    esac
  done
} 2> "$KB_IN/etcd.log"

# kb_settle: waits up to a minute until every member has started, votes and is healthy. etcd accepts only one learner at
# a time, and no new member while one is unhealthy.
kb_settle() {
  kb_until 60 0.5 kb_settled || {
    echo 'etcd is not healthy: a member has not started, does not vote, or is unhealthy' >&2
    cat "$KB_IN/etcd.log" >&2
    printf '%s\n' "${kb_list:-}" >&2
    return 1
  }
}

# kb_own: keeps the lines of this node's members, by name or by address.
kb_own() { grep -F -e "\"name\":\"$kb_own_name\"" -e "\"$kb_own_url\""; }

# kb_votes LINES: whether one of these members votes. A member that has never started has no name.
kb_votes() { printf '%s\n' "$1" | grep -v '"isLearner":true' | grep -q '"name":"'; }

# kb_remove LINES: removes these members.
kb_remove() {
  for kb_id in $(printf '%s\n' "$1" | sed -n 's/^{"ID":"\([0-9]*\)".*/\1/p'); do
    kb_ask "$kb_url/v3/cluster/member/remove" -d "{\"ID\":\"$kb_id\"}" > /dev/null || return 1
  done
}

# kb_drop_learner: removes this node's member if it doesn't vote yet. An earlier attempt to join left it.
kb_drop_learner() {
  kb_mine=$(kb_members | kb_own) || return 0
  if kb_votes "$kb_mine"; then
    echo 'etcd has a voting member with the name or the address of this machine; nothing was changed' >&2
    exit 1
  fi
  kb_remove "$kb_mine" || exit 1
}
