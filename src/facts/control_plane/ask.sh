# Asks etcd and the API server over loopback. Prints each answer, followed by a line with the HTTP status (000 without an
# answer). Expects the function `kb_find_credentials` for etcd.

# kb_request OPTION… URL…: stops at the first request without an answer. Silence refuses changes, so the limit leaves room for a
# handshake on a busy machine. -q ignores root's .curlrc, and --noproxy any proxy in root's environment.
kb_request() { curl -q -s --fail-early --noproxy '*' --max-time 5 -w '\n#%{http_code}\n' "$@"; }

kb_request_etcd() { kb_request --cacert "$kb_etcd_ca" --cert "$kb_etcd_crt" --key "$kb_etcd_key" "$@"; }

kb_find_credentials || :
if kb_etcd_is_blank; then echo "$kb_blank"; fi
# The member list and status are the member's own view and need no quorum, but the key does. A member that starts without a
# quorum accepts connections and never answers, so it's only waited for once.
if kb_own_view=$(kb_request_etcd -d '{}' "$kb_member/cluster/member/list" "$kb_member/maintenance/status"); then
  printf '%s\n' "$kb_own_view"
  kb_request_etcd -d "{\"key\":\"$kb_config_key\",\"count_only\":true}" "$kb_member/kv/range" || :
else
  printf '\n#%s\n' 000 000 000
fi
# -k is safe: the API server gets no secrets, and its answer isn't trusted.
kb_request -k -o /dev/null https://127.0.0.1:6443/readyz || :
