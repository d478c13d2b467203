# Takes a backup of the cluster on this control plane. kube-backup.service runs it, at the times of kube-backup.timer.
# With the argument `ended`, the script cleans up after itself, however it ended.
set -eu
umask 077
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
kb_new=$kb_folder/.new
kb_said=/run/kube-backup/said

# The last lines of the error output as one line.
kb_words() { tail -n 3 "$kb_said" 2> /dev/null | tr -s '[:space:][:cntrl:]' ' ' | cut -c 1-400; }

# kb_failed WHY: records a failure. It is written to memory first, because the disk may be full.
kb_failed() {
  printf '%s %s\n' "$(date +%s)" "$1" > "$kb_failure"
  cp "$kb_failure" "$kb_kept_failure" || :
}

if [ "${1-}" = ended ]; then
  rm -rf "$kb_new"
  flock -n "$kb_lock" rm -rf "$kb_draft" "$kb_draft.part" || :
  [ "${SERVICE_RESULT-}" != success ] || exit 0
  cat "$kb_said" >&2 2> /dev/null || :
  kb_why=$(kb_words)
  case $kb_why in
    '' | ' ') kb_why="it ended by ${SERVICE_RESULT-} (${EXIT_CODE-} ${EXIT_STATUS-})" ;;
  esac
  kb_failed "$kb_why"
  exit 0
fi

exec 2> "$kb_said"
mkdir -p "$kb_folder"
chmod 700 /var/lib/kbootstrap/backup "$kb_folder"
rm -rf "$kb_new"
mkdir "$kb_new"
kb_id=$(sed -n 's/^id = "\(.*\)"$/\1/p' "$kb_identity")
kb_version=$(sed -n 's/^ *image: .*kube-apiserver:v//p' /etc/kubernetes/manifests/kube-apiserver.yaml)
if [ -z "$kb_id" ] || [ -z "$kb_version" ]; then
  echo 'this machine is not a control plane of a kbootstrap cluster' >&2
  exit 1
fi

# A member that is cut off from the others would keep backing up an old state. So this asks for a key, which needs a
# quorum: /registry/configmaps/kube-system/kubeadm-config exists in every kubeadm cluster.
kb_count=$(curl -q -sS --noproxy '*' --max-time 10 \
  --cacert "$kb_etcd_ca" --cert "$kb_etcd_crt" --key "$kb_etcd_key" \
  -d '{"count_only":true,"key":"L3JlZ2lzdHJ5L2NvbmZpZ21hcHMva3ViZS1zeXN0ZW0va3ViZWFkbS1jb25maWc="}' \
  "$kb_etcd_url/v3/kv/range") || :
case $kb_count in
  *'"count":"1"'*) ;;
  *)
    echo 'the etcd member on this node does not answer or has no quorum' >&2
    exit 1
    ;;
esac

# If the same cluster has other data than at the last backup, etcd has lost it. Such a backup must not become the last
# good one.
kb_uid=$(kb_origin) || {
  echo 'etcd has no namespace kube-system' >&2
  exit 1
}
if grep -qs "^$kb_id " "$kb_expected" && ! grep -qxF "$kb_id $kb_uid" "$kb_expected"; then
  echo "etcd has lost the data of the earlier backups: restore one. To back up the new data, delete $kb_expected" >&2
  exit 1
fi

# No archive is overwritten.
while
  kb_now=$(date +%s)
  kb_name=$kb_cluster-$(date -u -d "@$kb_now" +%Y%m%d-%H%M%S)$kb_suffix
  [ -e "$kb_folder/$kb_name" ]
do sleep 1; done
kb_prepare_parts
cat > "$kb_new/$kb_manifest" << EOF
{
  "schema": "$kb_schema",
  "cluster": "$kb_cluster",
  "id": "$kb_id",
  "kubernetes": "$kb_version",
  "node": "$kb_node",
  "taken": "$(date -u -d "@$kb_now" +%Y-%m-%dT%H:%M:%SZ)",
  "program": "kube-backup.service",
  "control_planes": $kb_control_planes,
  "keys": [$kb_keys],
  "fixed": $kb_fixed,
  "etcd": $(cat "$kb_new/etcd.json"),
  "parts": $(cat "$kb_new/parts.json")
}
EOF
kb_sign

# An archive gets its name when it is complete and synced to disk. This node can't decrypt it.
set --
for kb_recipient in $kb_recipients; do set -- "$@" -r "$kb_recipient"; done
{
  # shellcheck disable=SC2086 # It is a list of names without spaces.
  tar -C "$kb_new" --format=gnu --owner=0 --group=0 --numeric-owner --mode=600 -cf - $kb_files
  : > "$kb_new/whole"
} | age "$@" -o "$kb_new/archive"
[ -e "$kb_new/whole" ] || {
  echo 'the archive is incomplete' >&2
  exit 1
}
printf '%s %s\n' "$kb_name" "$kb_uid" >> "$kb_origins"
printf '%s %s\n' "$kb_id" "$kb_uid" > "$kb_new/expected"
sync -d "$kb_new/archive" "$kb_new/expected" "$kb_origins"
mv -T "$kb_new/expected" "$kb_expected"
mv -T "$kb_new/archive" "$kb_folder/$kb_name"
sync -d "$kb_folder"

kb_number() { sed -n "s/.*\"$1\":\([0-9]*\).*/\1/p" "$kb_new/etcd.json"; }
printf '%s %s %s %s\n' "$kb_now" "$kb_name" "$(kb_number revision)" "$(kb_number totalKey)" > "$kb_new/good"
mv -T "$kb_new/good" "$kb_good"
rm -rf "$kb_new" "$kb_failure" "$kb_kept_failure"

# Old archives are deleted only after a successful backup, so a cluster that can no longer be backed up keeps what it
# has. The new archive counts too. Archives of other data, or of unknown origin, stay.
kb_archives() {
  # shellcheck disable=SC2010 # Names with unusual characters are no archives.
  ls "$kb_folder" | grep "^$kb_cluster-[0-9]\{8\}-[0-9]\{6\}$kb_suffix_pattern\$"
}
kb_archives | grep -vxF "$kb_name" | sed "s/\$/ $kb_uid/" | grep -xFf "$kb_origins" | sort -r | tail -n "+$kb_keep" |
  while read -r kb_old _; do rm -f "$kb_folder/$kb_old"; done
while read -r kb_old kb_its; do
  if [ -e "$kb_folder/$kb_old" ]; then printf '%s %s\n' "$kb_old" "$kb_its"; fi
done < "$kb_origins" > "$kb_origins.new"
sync -d "$kb_origins.new"
mv -T "$kb_origins.new" "$kb_origins"
