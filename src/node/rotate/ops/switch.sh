# Puts the keys of the new CAs in place, so that they sign from now on. Their certificates are written afterwards.
# The generated function kb_place prints the path of a shared file.
umask 077
for kb_ca in $kb_cas; do
  if [ "$(openssl x509 -noout -pubkey -in "$kb_rotation/new/$kb_ca.crt")" != \
    "$(openssl pkey -pubout -in "$kb_rotation/new/$kb_ca.key")" ]; then
    echo "$kb_rotation/new/$kb_ca.key is not the key of the certificate next to it; nothing was changed" >&2
    exit 1
  fi
done
for kb_ca in $kb_cas; do
  kb_key=$(kb_place "$kb_ca.key")
  kb_write "$kb_key" 600 root:root cat "$kb_rotation/new/$kb_ca.key"
done
kb_write "$kb_signing" 600 root:root cat "$kb_rotation/new/ca.crt"
umask 022
