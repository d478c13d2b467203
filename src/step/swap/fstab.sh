# Comments out swap in fstab and keeps a copy of the old file.
kb_draft=${kb_fstab%/*}/.${kb_fstab##*/}.kbootstrap
mkdir -p "$kb_aside"
cp -p "$kb_fstab" "$kb_aside/fstab.$(date -u +%Y%m%dT%H%M%SZ)"
# The draft gets the file's mode and owner.
cp -p "$kb_fstab" "$kb_draft"
awk '
  $1 !~ /^#/ && $3 == "swap" { print "# off, because kubelets refuse swap: " $0; next }
  { print }
' "$kb_fstab" > "$kb_draft"
sync -d "$kb_draft"
mv -fT "$kb_draft" "$kb_fstab"
systemctl daemon-reload
