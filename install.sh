#!/bin/sh
# Installs kbootstrap from a GitHub release, which has a copy of this script:
#
#   sh install.sh            the version of that release
#   sh install.sh v0.2.0     another one
#
# The program goes to ~/.local/bin, or to /usr/local/bin for root, and its man pages to share/man next to that folder.
set -eu

# .github/packaging/release fills these in.
repository=@REPOSITORY@
version=@VERSION@

fail() {
  echo "install.sh: $1" >&2
  exit 1
}

download() {
  echo "Downloading $1"
  curl --proto '=https' --tlsv1.2 -fsSL --retry 3 -o "$2" "$1" || fail "can't download $1; nothing was installed"
}

checksum() {
  if command -v sha256sum > /dev/null; then sha256sum; else shasum -a 256; fi < "$1" | cut -d ' ' -f 1
}

main() {
  case $repository in @*) fail "this copy belongs to no release: download install.sh from one" ;; esac
  version=${1:-$version}
  version=v${version#v}
  case $(uname -s)-$(uname -m) in
    Linux-x86_64) target=x86_64-unknown-linux-musl ;;
    Linux-aarch64) target=aarch64-unknown-linux-musl ;;
    Darwin-arm64) target=aarch64-apple-darwin ;;
    Darwin-x86_64) target=x86_64-apple-darwin ;;
    *) fail "there is no release for $(uname -s) on $(uname -m): build kbootstrap from its source" ;;
  esac
  if [ "$(id -u)" = 0 ]; then folder=/usr/local/bin; else folder=$HOME/.local/bin; fi
  release=https://github.com/$repository/releases/download/$version
  archive=kbootstrap-$target.tar.gz
  new=$folder/.kbootstrap.new

  draft=$(mktemp -d)
  trap 'rm -rf "$draft" "$new"' EXIT
  trap 'exit 1' HUP INT TERM
  download "$release/$archive" "$draft/$archive"
  download "$release/SHA256SUMS" "$draft/SHA256SUMS"
  grep -qxF "$(checksum "$draft/$archive")  $archive" "$draft/SHA256SUMS" ||
    fail "$archive doesn't match its checksum; nothing was installed. Try again, and report it if this happens twice."

  tar -xzf "$draft/$archive" -C "$draft" kbootstrap
  mkdir -p "$folder"
  install -m 755 "$draft/kbootstrap" "$new"
  # An older version is replaced only by one that starts.
  installed=$("$new" version) || fail "$archive doesn't run on this machine; nothing was installed"
  mv -f "$new" "$folder/kbootstrap"
  # The program works without them.
  "$folder/kbootstrap" man "${folder%/bin}/share/man/man1" || true
  echo "Installed $installed as $folder/kbootstrap"
  case :$PATH: in
    *:"$folder":*) ;;
    *) echo "Add it to your PATH: export PATH=\"$folder:\$PATH\"" ;;
  esac
}

# The last line, so that an incomplete download of this script does nothing.
main "$@"
