# Opens the repository with the new settings and keys, or creates it: in the old format, if $kb_old_format is true.
trap 'rm -f "$kb_restic"' EXIT
kb_write "$kb_restic" 700 root:root printf %s "$kb_program"
export KB_KEYS="$KB_IN/volumes"
kb_open || {
  echo 'check [backup.s3] and [backup.volumes]. The access key must be allowed to list, get, put and delete' >&2
  exit 1
}
