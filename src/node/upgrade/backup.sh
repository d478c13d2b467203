# Backs up etcd and /etc/kubernetes to the folder $kb_backup. It replaces an earlier backup of the same data there,
# which stays until the new one is complete. Any other gets another name.
#
# Generated functions: kb_take_snapshot writes a verified snapshot of etcd to $kb_new/etcd.db. kb_check_backup fails if
# the files in $kb_new lack something. kb_origin prints what identifies the data.
umask 077
kb_new=$kb_backup.new
rm -rf "$kb_new"
mkdir -p "$kb_backups" "$kb_new"
chmod 700 "$kb_backups"
kb_origin > "$kb_new/origin" || :
kb_take_snapshot
# If etcd runs as a service, its CA's key isn't in /etc/kubernetes.
set -- etc/kubernetes
if [ -d "/$kb_apart_pki" ]; then set -- "$@" "$kb_apart_pki"; fi
tar -C / -czf "$kb_new/kubernetes.tar.gz" --exclude=etc/kubernetes/tmp "$@"
kb_check_backup
# Only these files. The node has just pulled images, and flushing those would stall its etcd member.
sync -d "$kb_new"/* "$kb_new"
if [ -s "$kb_new/origin" ] && cmp -s "$kb_new/origin" "$kb_backup/origin"; then
  rm -rf "$kb_backup.old"
  mv -T "$kb_backup" "$kb_backup.old"
elif [ -e "$kb_backup" ]; then
  mv -T "$kb_backup" "$(mktemp -d "$kb_backup.other-XXXXXX")"
fi
mv -T "$kb_new" "$kb_backup"
sync -d "$kb_backups"
rm -rf "$kb_backup.old"
