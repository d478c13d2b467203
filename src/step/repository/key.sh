# Prints the published copies of a repository's key as `key NUMBER BASE64`, and problems as `failed REASON`. Expects
# expiry.sh.
kb_soon=$(($(date +%s) + kb_soon_s))
if read -r kb_key kb_digest kb_expires < "$kb_stamp" && [ "$kb_key" = "$kb_fingerprint" ] &&
  [ "$kb_expires" -gt "$kb_soon" ] && [ "$(sha256sum < "$kb_keyring")" = "$kb_digest  -" ]; then
  # The node's own copy is still valid for long. But another repository may need an older self-signature.
  [ "$(cat "$kb_list")" != "$kb_line" ] || exit 0
  kb_search=
fi
[ "$kb_file_expires" -le "$kb_soon" ] || kb_search=
kb_new=$(mktemp -d 2>&1) || {
  echo "failed $kb_new"
  exit 0
}
trap 'rm -rf "$kb_new"' EXIT

# kb_fetch SECONDS SECONDS-PER-SERVER RETRIES URLS: prints the copies at these URLs, and sets $kb_latest to their latest
# expiry date. Fails if the time is up.
kb_fetch() {
  local kb_seconds="$1" kb_places="$4" kb_first="$kb_n" kb_status=0
  set -- -o APT::Sandbox::User=root -o Acquire::Retries="$3" \
    -o Acquire::http::Timeout="$2" -o Acquire::https::Timeout="$2"
  # Without CA certificates, the server can't be verified. That's safe, because only the key with this fingerprint is
  # accepted.
  [ -s /etc/ssl/certs/ca-certificates.crt ] || set -- "$@" -o Acquire::https::Verify-Peer=false
  set -- "$@" download-file
  for kb_url in $kb_places; do
    # apt-helper expects a URL, a file and a digest for each.
    set -- "$@" "$kb_url" "$kb_new/$kb_n" ''
    kb_n=$((kb_n + 1))
  done
  LC_ALL=C timeout "$kb_seconds" /usr/lib/apt/apt-helper "$@" > "$kb_new/said" 2>&1 || kb_status=$?
  for kb_copy in $(seq "$kb_first" $((kb_n - 1))); do
    [ -s "$kb_new/$kb_copy" ] || continue
    printf 'key %s ' "$kb_copy"
    head -c 65536 "$kb_new/$kb_copy" | base64 -w0
    echo
    kb_expires=$(kb_expiry "$kb_new/$kb_copy")
    [ "$kb_expires" -le "$kb_latest" ] || kb_latest=$kb_expires
  done
  [ "$kb_status" != 124 ]
}

# URLs aren't file name patterns.
set -f
kb_n=0 kb_latest=0
# A whole observation has 30 s.
kb_fetch 15 8 1 "$kb_urls" || {
  echo 'failed no answer within 15 s'
  exit 0
}
sed -n 's/^E: Failed to fetch /failed /p' "$kb_new/said"

# Search only if the repository answers, and its key expires soon. Most of these places don't exist, which is no problem.
if [ -n "$kb_search" ] && [ "$kb_latest" -gt 0 ] && [ "$kb_latest" -le "$kb_soon" ]; then
  kb_fetch 8 2 0 "$kb_search" || :
fi
