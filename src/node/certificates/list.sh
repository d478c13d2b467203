# Prints every file with certificates of the cluster: `@@ PATH`, then PEM. Private keys in the same file never leave the
# node. The first line is `unfinished` if a renewal was interrupted.
if [ -e "$kb_unfinished" ]; then echo unfinished; fi
kb_only='/^-----BEGIN CERTIFICATE-----/ { on = 1 } on { print } /^-----END CERTIFICATE-----/ { on = 0 }'
for kb_file in /etc/kubernetes/pki/*.crt /etc/kubernetes/pki/etcd/*.crt "$kb_etcd_folder"/*.crt \
  /var/lib/kubelet/pki/kubelet.crt /var/lib/kubelet/pki/kubelet-client-current.pem \
  /var/lib/kubelet/pki/kubelet-server-current.pem; do
  [ -f "$kb_file" ] || continue
  echo "@@ $kb_file"
  awk "$kb_only" "$kb_file"
done
for kb_file in /etc/kubernetes/*.conf; do
  grep -qs '^ *client-certificate-data: ' "$kb_file" || continue
  echo "@@ $kb_file"
  sed -n 's/^ *client-certificate-data: //p' "$kb_file" | base64 -d | awk "$kb_only"
done
