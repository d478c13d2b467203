# Tests whether the machine's apt accepts a repository with this key. Expects explain.sh and try.sh.
kb_new=$(mktemp -d)
trap 'rm -rf "$kb_new"' EXIT
printf %s "$kb_key" | base64 -d > "$kb_new/keyring.gpg"
kb_errors=$(kb_try_source "$kb_new" "$kb_new/keyring.gpg" "$kb_source") || {
  kb_explain "$kb_errors" >&2
  exit 1
}
