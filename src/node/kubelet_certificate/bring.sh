# Installs the certificate that the kubelet serves with, and its key, from the run's inputs. A kubelet doesn't start if
# they don't match. So both are on the disk before they replace the old ones. If the machine goes down in between, there
# is no certificate, which the next run notices.
kb_write "$kb_pair.crt.new" 644 root:root cat "$KB_IN/kubelet.crt"
kb_write "$kb_pair.key.new" 600 root:root cat "$KB_IN/kubelet.key"
sync -d "$kb_pair.crt.new" "$kb_pair.key.new"
rm -f "$kb_pair.crt"
mv -fT "$kb_pair.key.new" "$kb_pair.key"
mv -fT "$kb_pair.crt.new" "$kb_pair.crt"
