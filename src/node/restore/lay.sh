# Puts the uploaded CAs, identity and snapshot where kubeadm expects them. The generated function kb_put_etcd_key writes
# the etcd CA's key from $kb_found_key to where the layout has it.
for kb_part in $kb_parts; do
  kb_name=${kb_part#*:}
  printf '%s  %s\n' "${kb_part%%:*}" "$kb_incoming/$kb_name" | sha256sum -c --status || {
    echo "$kb_name was not uploaded completely" >&2
    exit 1
  }
done

umask 077
tar -C "$kb_incoming" -xf "$kb_incoming/files.tar" etc/kubernetes/pki var/lib/kbootstrap/cluster.toml
# The archive may have either layout, or be from a time when both had the key in the same place.
kb_found_key=$kb_incoming/etc/kubernetes/pki/etcd/ca.key
if [ ! -e "$kb_found_key" ]; then
  tar -C "$kb_incoming" -xf "$kb_incoming/files.tar" etc/kbootstrap/pki/etcd-ca.key
  kb_found_key=$kb_incoming/etc/kbootstrap/pki/etcd-ca.key
fi

mkdir -p /etc/kubernetes/pki/etcd
chmod 755 /etc/kubernetes /etc/kubernetes/pki /etc/kubernetes/pki/etcd
for kb_file in $kb_files; do
  cp -p "$kb_incoming/etc/kubernetes/pki/$kb_file" "/etc/kubernetes/pki/$kb_file"
done
kb_put_etcd_key
if [ -d "$kb_incoming/etc/kubernetes/pki/encryption" ]; then
  rm -rf /etc/kubernetes/pki/encryption
  cp -rp "$kb_incoming/etc/kubernetes/pki/encryption" /etc/kubernetes/pki/encryption
fi
cp -p "$kb_incoming/var/lib/kbootstrap/cluster.toml" /var/lib/kbootstrap/cluster.toml

rm -rf "$kb_incoming/files.tar" "${kb_incoming:?}/etc" "${kb_incoming:?}/var" "$kb_restore"
find "$kb_incoming" -exec sync -d {} +
mv -T "$kb_incoming" "$kb_restore"
