# Tests whether release files can be downloaded, without downloading them. Expects download.sh.

# A later step installs CA certificates. Without them, the servers can't be tested yet.
if [ ! -s /etc/ssl/certs/ca-certificates.crt ]; then
  echo 'skipped: the machine has no CA certificates yet'
  exit 0
fi
kb_work=$(mktemp -d)
trap 'rm -rf "$kb_work"' EXIT

# URLs aren't file name patterns.
set -f
for kb_url in $kb_urls; do
  # apt can't ask for headers only. But if it expects a single byte, it stops as soon as the server begins to send the file.
  kb_errors=$(kb_download "$kb_url" "$kb_work/${kb_url##*/}" Checksum-FileSize:1 2>&1) && continue
  case $kb_errors in
    *'File has unexpected size'* | *'File is larger than expected'* | *'Hash Sum mismatch'*) ;;
    *)
      echo "can't download $kb_url: $kb_errors" >&2
      echo "check the version, the node's network, and \`files-url\` in [repository] if you use a mirror." \
        "\`kbootstrap check --online\` lists all missing files" >&2
      exit 1
      ;;
  esac
done
