# Asks etcd and the API server over loopback with one process. Prints each answer, followed by a line with the HTTP
# status (000 without an answer within two seconds). Expects the function `kb_find_credentials` for etcd.
#
# The member list and status are the member's own view and need no quorum, but the key does.
#
# -q ignores root's .curlrc, and --noproxy any proxy in root's environment. -k is only used for the API server, which
# gets no secrets and whose answer isn't trusted.
kb_find_credentials || :
if kb_etcd_is_blank; then echo "$kb_blank"; fi
kb_status='\n#%{http_code}\n'
curl -q -s --noproxy '*' --max-time 2 -w "$kb_status" \
  --cacert "$kb_etcd_ca" --cert "$kb_etcd_crt" --key "$kb_etcd_key" \
  -d '{}' "$kb_member/cluster/member/list" "$kb_member/maintenance/status" \
  --next -q -s --noproxy '*' --max-time 2 -w "$kb_status" \
  --cacert "$kb_etcd_ca" --cert "$kb_etcd_crt" --key "$kb_etcd_key" \
  -d "{\"key\":\"$kb_config_key\",\"count_only\":true}" "$kb_member/kv/range" \
  --next -q -s --noproxy '*' --max-time 2 -w "$kb_status" \
  -k -o /dev/null https://127.0.0.1:6443/readyz
