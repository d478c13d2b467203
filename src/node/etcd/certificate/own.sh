# Installs the certificate of this machine's etcd member from the run's inputs. The key comes last: if it exists, all
# files do.
kb_write "$kb_service_pki/member.crt" 644 root:root cat "$KB_IN/etcd/member.crt"
kb_write "$kb_service_pki/member.key" 600 "$kb_service_user:$kb_service_user" cat "$KB_IN/etcd/member.key"
