# kb_try_source FOLDER KEYRING SOURCE: lets apt read a repository into a folder, and prints its output. The machine's sources
# and package lists don't change.
kb_try_source() {
  local kb_trial="$1"
  mkdir -p "$kb_trial/lists/partial"
  printf 'deb [signed-by=%s] %s\n' "$2" "$3" > "$kb_trial/sources.list"
  # Hooks would record an update that the machine didn't get.
  echo '#clear APT::Update;' > "$kb_trial/apt.conf"
  set -- -c "$kb_trial/apt.conf" -o Dir::Etc::sourcelist="$kb_trial/sources.list" -o Dir::Etc::sourceparts=- \
    -o Dir::State::lists="$kb_trial/lists" -o Dir::Cache="$kb_trial" -o pkgCacheFile::Generate=false \
    -o APT::Sandbox::User=root -o Acquire::Retries=3 -o Acquire::http::Timeout=30 -o Acquire::https::Timeout=30
  # A later step installs CA certificates. The signature is verified without them.
  [ -s /etc/ssl/certs/ca-certificates.crt ] || set -- "$@" -o Acquire::https::Verify-Peer=false
  LC_ALL=C apt-get -q "$@" update --error-on=any 2>&1
}
