# shellcheck shell=bash
# Sourced by release.sh.

# sign_repository MINOR: signs the file Release in the current folder, and publishes the key next to it.
sign_repository() (
  # gpg writes into its folder, and this asset may not: a copy.
  GNUPGHOME=$(mktemp -d)
  export GNUPGHOME
  trap 'gpgconf --kill all; rm -rf "$GNUPGHOME"' EXIT
  cp -r "$ASSET_KEYS/gnupg/." "$GNUPGHOME"
  sign=(gpg --batch --yes)
  # pkgs.k8s.io made signatures of version 3 until these versions were frozen (kubernetes/release#3869). Debian 13 refuses
  # them, and only GnuPG 1 can make them.
  if ((${1#1.} <= 31)); then
    mkdir -m 700 "$GNUPGHOME/1"
    gpg --batch --export-secret-keys | gpg1 --homedir "$GNUPGHOME/1" --batch --import
    sign=(gpg1 --homedir "$GNUPGHOME/1" --batch --yes --force-v3-sigs --digest-algo SHA256)
  fi
  "${sign[@]}" --clearsign -o InRelease Release
  "${sign[@]}" --armor --detach-sign -o Release.gpg Release
  cp "$ASSET_KEYS/signing-key.asc" Release.key
)
