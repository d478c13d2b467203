# Makes the node's kubeconfigs trust all CAs in its ca.crt: kubeadm 1.30 writes only the first of several, and kubelet
# writes a path. A correct file isn't written again: its modification time shows which components have read it.
kb_cas=$(base64 -w0 /etc/kubernetes/pki/ca.crt)
for kb_name in $kb_configs; do
  kb_file=/etc/kubernetes/$kb_name kb_draft=/etc/kubernetes/.$kb_name.kbootstrap
  [ -f "$kb_file" ] || continue
  (
    umask 077
    sed "s|^\( *\)certificate-authority\(-data\)\{0,1\}: .*|\1certificate-authority-data: $kb_cas|" "$kb_file" \
      > "$kb_draft"
  )
  chmod --reference="$kb_file" "$kb_draft"
  chown --reference="$kb_file" "$kb_draft"
  sync -d "$kb_draft"
  if cmp -s "$kb_draft" "$kb_file"; then rm -f "$kb_draft"; else mv -fT "$kb_draft" "$kb_file"; fi
done
