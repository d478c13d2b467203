# kb_prepare_parts: creates all parts of a backup in $kb_new, an empty folder that only root can read: a snapshot of
# etcd (etcd.db), files of this node (files.tar), etcd's description of the snapshot (etcd.json), and the list of the
# parts with their digests (parts.json). Sets $kb_keys to the names of the keys for Secrets, as items of a JSON list.
# Expects the function kb_take_snapshot.
# shellcheck disable=SC2034 # The manifest of a scheduled backup has $kb_keys.
kb_prepare_parts() {
  # Fail early without enough free space for the parts, an archive of them, and the draft next to etcd's data.
  kb_need=$(($(stat -c %s "$kb_data/member/snap/db") * 2 / 1024 + 65536))
  kb_free=$(df -Pk "$kb_new" "$kb_data" |
    awk 'NR > 1 && (least == "" || $4 < least) { least = $4 } END { print least }')
  [ "$kb_free" -gt "$kb_need" ] || {
    echo "$kb_free KiB are free, but a backup needs $kb_need" >&2
    exit 1
  }

  set --
  for kb_path in etc/kubernetes etc/kbootstrap var/lib/kbootstrap/cluster.toml; do
    if [ -e "/$kb_path" ]; then set -- "$@" "$kb_path"; fi
  done
  # A rotation may remove a key after the snapshot, which still needs it. A rotation changes the file three times.
  for kb_attempt in first second third last; do
    kb_before=$(sha256sum "$kb_encryption" 2> /dev/null) || :
    kb_keys=$(sed -n 's/^ *- name: \([A-Za-z0-9.-]*\)$/"\1"/p' "$kb_encryption" 2> /dev/null | paste -s -d , -)
    kb_take_snapshot
    # The S3 key gives access to the stored backups, and a restore doesn't need it.
    tar -C / -cf "$kb_new/files.tar" --exclude=etc/kubernetes/tmp --exclude="$kb_excluded" "$@"
    [ "$(sha256sum "$kb_encryption" 2> /dev/null)" != "$kb_before" ] || break
    if [ "$kb_attempt" = last ]; then
      echo 'the encryption keys for Secrets kept changing during the backup' >&2
      exit 1
    fi
    rm "$kb_new/etcd.db"
  done
  [ -s "$kb_new/etcd.json" ] || printf '{"hash":0,"revision":0,"totalKey":0,"totalSize":0}' > "$kb_new/etcd.json"

  {
    kb_comma=[
    for kb_part in etcd.db files.tar; do
      kb_sum=$(sha256sum "$kb_new/$kb_part")
      printf '%s{"name":"%s","bytes":%s,"sha256":"%s"}' \
        "$kb_comma" "$kb_part" "$(stat -c %s "$kb_new/$kb_part")" "${kb_sum%% *}"
      kb_comma=,
    done
    printf ']'
  } > "$kb_new/parts.json"
}
