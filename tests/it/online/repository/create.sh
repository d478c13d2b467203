#!/bin/bash
# Creates the other files of this folder with a new key. Needs GnuPG 1 and 2.
set -euo pipefail
cd "$(dirname "$0")"
GNUPGHOME=$(mktemp -d)
export GNUPGHOME
trap 'gpgconf --kill all; rm -rf "$GNUPGHOME"' EXIT

for package in kubelet=1.30.3 kubeadm=1.30.3 kubectl=1.30.3 cri-tools=1.30.1 kubernetes-cni=1.4.0; do
  for arch in amd64 arm64; do
    printf 'Package: %s\nVersion: %s-1.1\nArchitecture: %s\nFilename: %s\n\n' \
      "${package%=*}" "${package#*=}" "$arch" "$arch/${package%=*}.deb"
  done
done > Packages
printf 'Origin: test\nSHA256:\n %s %s Packages\n' "$(sha256sum Packages | cut -d ' ' -f 1)" "$(wc -c < Packages)" > Release

gpg --batch --faked-system-time '20200101T000000!' --passphrase '' --quick-gen-key test rsa2048 sign 1d
gpg --with-colons --list-keys | awk -F: '$1 == "fpr" { printf "%s", $10 }' > fingerprint
gpg --armor --export > expired.asc
gpg --batch --quick-set-expire "$(cat fingerprint)" never
gpg --armor --export > renewed.asc
gpg --clearsign < Release > InRelease
gpg --armor --detach-sign < Release > Release.gpg

mkdir -m 700 "$GNUPGHOME/1"
gpg --export-secret-keys | gpg1 --homedir "$GNUPGHOME/1" --import
gpg1 --homedir "$GNUPGHOME/1" --force-v3-sigs --digest-algo SHA256 --clearsign < Release > InRelease.v3
