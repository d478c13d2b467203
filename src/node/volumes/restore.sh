# Restores a backup beside the volume's folder, and then renames it. So no pod ever sees a part of it.
kb_check() {
  if [ -e "$kb_path" ] && [ "$kb_replaces" != true ]; then
    echo "$kb_path exists now: run the same command again" >&2
    exit 1
  fi
  if grep -qF "/kubernetes.io~local-volume/$kb_volume " /proc/mounts; then
    echo "a pod uses $kb_path: stop it, then run the same command again" >&2
    exit 1
  fi
}

kb_check
kb_draft=$kb_path.restoring
rm -rf --one-file-system "$kb_draft"
mkdir -p "${kb_path%/*}/"
kb_free=$(df -Pk "${kb_path%/*}/" | awk 'NR == 2 { print $4 }')
[ "$kb_free" -gt "$kb_need" ] || {
  echo "$((kb_free / 1024)) MiB are free in ${kb_path%/*}, but the volume needs $((kb_need / 1024)) MiB" >&2
  exit 1
}
trap 'rm -rf --one-file-system "$kb_draft"' EXIT
mkdir -m 700 "$kb_draft"
kb_patiently restore "$kb_snapshot" --target "$kb_draft" --verify || {
  printf '%s\n' "$kb_answer" | tail -n 10 >&2
  exit 1
}
set -- "$kb_draft"/*
if [ $# != 1 ] || [ -h "$1" ] || [ ! -d "$1" ]; then
  echo "backup $kb_snapshot isn't a single folder" >&2
  exit 1
fi
find "$1" \( -type f -o -type d \) -exec sync -d {} +
kb_check
[ ! -e "$kb_path" ] || mv -T "$kb_path" "$kb_path.replaced-$(date -u +%Y%m%dT%H%M%SZ)"
mv -T "$1" "$kb_path"
sync -d "${kb_path%/*}/"
