# Deletes the old keys and all copies of them that kbootstrap made: in the folders of replaced files, and in the backup
# from before the rotation.
for kb_pki in "$kb_asides"/*/kubernetes/pki; do
  [ -d "$kb_pki" ] || continue
  for kb_ca in $kb_cas; do
    if cmp -s "$kb_pki/$kb_ca.key" "$kb_rotation/old/$kb_ca.key"; then rm -f "$kb_pki/$kb_ca.key"; fi
  done
  rm -rf "$kb_pki/rotation"
done
rm -rf "$kb_backup" "$kb_backup.new" "$kb_backup.old" "$kb_rotation.draft" "$kb_rotation"
