# Stores the old and new CAs next to each other, all at once. Refuses to start if a key doesn't belong to its
# certificate. The generated function kb_place prints the path of a shared file.
umask 077
kb_draft=$kb_rotation.draft
rm -rf "$kb_draft"
mkdir -p "$kb_draft/old/etcd" "$kb_draft/new/etcd"
for kb_ca in $kb_cas; do
  install -m 600 "$KB_IN/next/$kb_ca.crt" "$kb_draft/new/$kb_ca.crt"
  install -m 600 "$KB_IN/next/$kb_ca.key" "$kb_draft/new/$kb_ca.key"
  openssl x509 -in "$(kb_place "$kb_ca.crt")" -out "$kb_draft/old/$kb_ca.crt"
  install -m 600 "$(kb_place "$kb_ca.key")" "$kb_draft/old/$kb_ca.key"
  if [ "$(openssl x509 -noout -pubkey -in "$kb_draft/old/$kb_ca.crt")" != \
    "$(openssl pkey -pubout -in "$kb_draft/old/$kb_ca.key")" ]; then
    echo "$(kb_place "$kb_ca.key") is not the key of the first certificate in $(kb_place "$kb_ca.crt");" \
      "nothing was changed" >&2
    exit 1
  fi
done
cp "$kb_draft/old/ca.crt" "$kb_draft/signing.crt"
find "$kb_draft" -exec sync -d {} +
rm -rf "$kb_rotation"
mv -T "$kb_draft" "$kb_rotation"
