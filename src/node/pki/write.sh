# Writes the shared CA files. Existing files stay. If they differ, nothing is written.
#
# $kb_apart_key is the path of the etcd CA's key if it has a place outside of the shared folder, or else empty. The
# generated function kb_put_etcd_key writes it there.
kb_count=0 kb_same=0 kb_other=
for kb_file in $kb_files; do
  kb_count=$((kb_count + 1))
  if [ ! -e "$kb_pki/$kb_file" ]; then continue; fi
  if cmp -s "$KB_IN/pki/$kb_file" "$kb_pki/$kb_file"; then kb_same=$((kb_same + 1)); else kb_other=$kb_file; fi
done

# This key is written before the other files and is useless without them. If it's alone, an interrupted run left it.
if [ -e "$kb_apart_key" ] && ! cmp -s "$KB_IN/pki/etcd/ca.key" "$kb_apart_key"; then
  if [ -n "$kb_other" ] || [ "$kb_same" != 0 ]; then
    kb_other=etcd/ca.key
  else
    kb_new_aside
    mv -f "$kb_apart_key" "$kb_aside/"
  fi
fi
if [ -n "$kb_other" ] || { [ "$kb_same" != 0 ] && [ "$kb_same" != "$kb_count" ]; }; then
  echo "$kb_pki has other CA files (${kb_other:-not all of them}); nothing was written" >&2
  exit 1
fi
if [ -n "$kb_apart_key" ]; then kb_put_etcd_key; fi
if [ "$kb_same" = "$kb_count" ]; then exit 0; fi

# The files appear all at once: they are assembled next to the shared folder, and the new folder is renamed.
rm -rf "$kb_pki_draft"
# shellcheck disable=SC2174 # The parent folders are named too.
mkdir -p -m 755 /etc/kubernetes "$kb_pki_draft" "$kb_pki_draft/etcd"
for kb_file in $kb_files; do
  case $kb_file in
    *.crt) kb_mode=644 ;;
    *) kb_mode=600 ;;
  esac
  install -m "$kb_mode" -o root -g root "$KB_IN/pki/$kb_file" "$kb_pki_draft/$kb_file"
done
rmdir "$kb_pki/etcd" 2> /dev/null || :
if ! rmdir "$kb_pki" 2> /dev/null && [ -e "$kb_pki" ]; then
  echo "$kb_pki is not empty; nothing was written" >&2
  rm -rf "$kb_pki_draft"
  exit 1
fi
find "$kb_pki_draft" -exec sync -d {} +
mv -T "$kb_pki_draft" "$kb_pki"
