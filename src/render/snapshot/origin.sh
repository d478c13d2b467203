# kb_origin: prints what tells this cluster's data from any other: the UID of the namespace kube-system. A restore keeps
# it, and an etcd that started empty gets another. The key is /registry/namespaces/kube-system, and in its value the UID
# is plain text, before all labels and annotations.
kb_origin() {
  kb_etcd "$kb_etcd_url/v3/kv/range" -d '{"serializable":true,"key":"L3JlZ2lzdHJ5L25hbWVzcGFjZXMva3ViZS1zeXN0ZW0="}' |
    sed -n 's/.*"value":"\([^"]*\)".*/\1/p' | base64 -d |
    LC_ALL=C grep -aoE '[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}' | head -n 1 | grep .
}
