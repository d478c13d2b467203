# shellcheck shell=bash
# Sourced by the recipes that take a statically linked program from conda-forge.

# prebuilt PROGRAM VERSION: copies it to $OUT.
prebuilt() {
  command -v micromamba > /dev/null || {
    echo 'this asset needs micromamba: install it, then run the same command' >&2
    exit 1
  }
  micromamba create --quiet --yes --no-deps --root-prefix "$OUT/.conda" --prefix "$OUT/.conda/$1" \
    --override-channels --channel conda-forge "$1==$2"
  cp "$OUT/.conda/$1/bin/$1" "$OUT/"
  rm -rf "$OUT/.conda"
}
