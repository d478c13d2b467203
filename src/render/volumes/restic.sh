# Runs restic on the backups of this cluster's volumes, for example: sudo /etc/kbootstrap/restic snapshots
# KB_KEYS can name a folder with other keys.
set -eu
if [ -n "${KB_KEYS-}" ]; then kb_key=$KB_KEYS/s3 kb_password=$KB_KEYS/password; fi
{ read -r AWS_ACCESS_KEY_ID && read -r AWS_SECRET_ACCESS_KEY; } < "$kb_key"
export AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_DEFAULT_REGION="$kb_region"
export RESTIC_REPOSITORY="$kb_repository" RESTIC_PASSWORD_FILE="$kb_password" RESTIC_CACHE_DIR="$kb_cache"
exec restic -o s3.bucket-lookup=path "$@"
