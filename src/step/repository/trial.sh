# Tests whether the machine's apt accepts a repository with this key. Its sources and package lists don't change. Expects
# explain.sh.
kb_new=$(mktemp -d)
trap 'rm -rf "$kb_new"' EXIT
mkdir -p "$kb_new/lists/partial"
printf %s "$kb_key" | base64 -d > "$kb_new/keyring.gpg"
printf 'deb [signed-by=%s] %s\n' "$kb_new/keyring.gpg" "$kb_source" > "$kb_new/sources.list"
# Hooks would record an update that the machine didn't get.
echo '#clear APT::Update;' > "$kb_new/apt.conf"
set -- -c "$kb_new/apt.conf" -o Dir::Etc::sourcelist="$kb_new/sources.list" -o Dir::Etc::sourceparts=- \
  -o Dir::State::lists="$kb_new/lists" -o Dir::Cache="$kb_new" -o pkgCacheFile::Generate=false \
  -o APT::Sandbox::User=root -o Acquire::Retries=3 -o Acquire::http::Timeout=30 -o Acquire::https::Timeout=30
# A later step installs CA certificates. The signature is verified without them.
[ -s /etc/ssl/certs/ca-certificates.crt ] || set -- "$@" -o Acquire::https::Verify-Peer=false
kb_errors=$(LC_ALL=C apt-get -q "$@" update --error-on=any 2>&1) || {
  kb_explain "$kb_errors" >&2
  exit 1
}
