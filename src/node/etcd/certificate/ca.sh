# Installs the CA certificate that this machine's etcd member trusts, from the run's inputs.
# shellcheck disable=SC2174 # Everyone may read the parent folder, too.
mkdir -p -m 755 "$kb_service_pki"
kb_write "$kb_service_pki/ca.crt" 644 root:root cat "$KB_IN/etcd/ca.crt"
