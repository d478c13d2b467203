# Installs the kubelet's client certificate, which this run has signed.
kb_pem=/var/lib/kubelet/pki/kubelet-client-$(date -u +%Y-%m-%d-%H-%M-%S).pem
kb_write "$kb_pem" 600 root:root cat "$KB_IN/kubelet-client.crt" "$KB_IN/kubelet-client.key"
ln -sfn "$kb_pem" "$kb_current"
