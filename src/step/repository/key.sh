# Prints what is published about a repository's key. Expects expiry.sh, explain.sh and try.sh.
#
#   key NUMBER BASE64   a copy of the key
#   failed REASON       a usual copy can't be downloaded
#   unsearched REASON   a place that may have a renewed copy hasn't answered
#   index BASE64        the signed index at $kb_index, if release files may replace this repository
#   format-refused      apt refuses the format of its signature

# kb_lacks_kubernetes: whether this node will install Kubernetes, and may need release files for that.
kb_lacks_kubernetes() {
  [ -n "$kb_index" ] || return 1
  case $(dpkg-query -W -f '${Version}' kubelet 2> /dev/null) in "$kb_kubernetes"-*) return 1 ;; esac
}

kb_began=$(date +%s)
kb_soon=$((kb_began + kb_soon_s))
if read -r kb_key kb_digest kb_expires < "$kb_stamp" && [ "$kb_key" = "$kb_fingerprint" ] &&
  [ "$kb_expires" -gt "$kb_soon" ] && [ "$(sha256sum < "$kb_keyring")" = "$kb_digest  -" ]; then
  # The node's own copy is still valid for long. But another repository may need an older self-signature.
  [ "$(cat "$kb_list")" != "$kb_line" ] || kb_lacks_kubernetes || exit 0
  kb_search=
fi
[ "$kb_file_expires" -le "$kb_soon" ] || kb_search=
kb_new=$(mktemp -d 2>&1) || {
  echo "failed $kb_new"
  exit 0
}
trap 'rm -rf "$kb_new"' EXIT

# kb_print WORDS FILE
kb_print() { echo "$1 $(head -c 65536 "$2" | base64 -w0)"; }

# kb_fetch SECONDS SECONDS-PER-SERVER RETRIES URLS [INDEX]: prints the copies at these URLs, and sets $kb_latest to their
# latest expiry date. Fails if the time is up.
kb_fetch() {
  local kb_seconds="$1" kb_places="$4" kb_index_url="${5-}" kb_first="$kb_n" kb_status=0
  set -- -o APT::Sandbox::User=root -o Acquire::Retries="$3" \
    -o Acquire::http::Timeout="$2" -o Acquire::https::Timeout="$2"
  # Without CA certificates, the server can't be verified. That's safe, because only the key with this fingerprint is
  # accepted.
  [ -s /etc/ssl/certs/ca-certificates.crt ] || set -- "$@" -o Acquire::https::Verify-Peer=false
  set -- "$@" download-file
  # apt-helper expects a URL, a file and a digest for each.
  [ -z "$kb_index_url" ] || set -- "$@" "$kb_index_url" "$kb_new/InRelease" ''
  for kb_url in $kb_places; do
    set -- "$@" "$kb_url" "$kb_new/$kb_n" ''
    kb_n=$((kb_n + 1))
  done
  LC_ALL=C timeout "$kb_seconds" /usr/lib/apt/apt-helper "$@" > "$kb_new/said" 2>&1 || kb_status=$?
  for kb_copy in $(seq "$kb_first" $((kb_n - 1))); do
    [ -s "$kb_new/$kb_copy" ] || continue
    kb_print "key $kb_copy" "$kb_new/$kb_copy"
    kb_expires=$(kb_expiry "$kb_new/$kb_copy")
    [ "$kb_expires" -le "$kb_latest" ] || kb_latest=$kb_expires
  done
  [ "$kb_status" != 124 ]
}

# kb_try_index: prints what apt says about the downloaded index. The last copy of the key is the repository's own.
kb_try_index() {
  cp "$kb_new/$((kb_n - 1))" "$kb_new/key.asc" || return 0
  kb_try_source "$kb_new" "$kb_new/key.asc" "copy:$kb_new/ /" || :
}

# URLs aren't file name patterns.
set -f
kb_n=0 kb_latest=0
# A whole observation has 30 s.
kb_fetch 15 8 1 "$kb_urls" "$kb_index" || {
  echo 'failed no answer within 15 s'
  kb_search=
}
sed -n 's/^E: Failed to fetch /failed /p' "$kb_new/said"
if [ -s "$kb_new/InRelease" ]; then
  kb_print index "$kb_new/InRelease"
  if command -v sqv > /dev/null && kb_is_version_3 "$(kb_try_index)"; then echo format-refused; fi
fi

# Search only if the repository answers, and its key expires soon.
if [ -n "$kb_search" ] && [ "$kb_latest" -gt 0 ] && [ "$kb_latest" -le "$kb_soon" ]; then
  kb_left=$((kb_began + 20 - $(date +%s)))
  [ "$kb_left" -ge 4 ] || kb_left=4
  kb_fetch "$kb_left" 4 0 "$kb_search" || echo 'unsearched it took too long'
  # Most of these places don't exist, which is no problem. pkgs.k8s.io answers 403 for them.
  sed -En '/  (403|404) /d; s/^E: Failed to fetch /unsearched /p' "$kb_new/said" | head -n 1
fi
