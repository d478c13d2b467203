# kb_download URL FILE [HASH]: downloads with apt's helper, because a new machine may have no curl. It also uses apt's
# proxy and logins. Prints only errors.
kb_download() {
  local kb_output
  kb_output=$(LC_ALL=C /usr/lib/apt/apt-helper -o APT::Sandbox::User=root -o Acquire::Retries=2 \
    -o Acquire::http::Timeout=30 -o Acquire::https::Timeout=30 download-file "$@" 2>&1 < /dev/null) && return
  printf '%s\n' "$kb_output" | grep '^E: Failed to fetch' >&2 || printf '%s\n' "$kb_output" >&2
  return 1
}
