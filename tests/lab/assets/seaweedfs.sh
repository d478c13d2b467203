# seaweedfs.sh VERSION: SeaweedFS, a real S3 server, as conda-forge builds it. The program is linked statically.
command -v micromamba > /dev/null || {
  echo 'this asset needs micromamba: install it, then run the same command' >&2
  exit 1
}
micromamba create --yes --quiet --prefix "$OUT/.packages" --override-channels --channel conda-forge "seaweedfs==$1"
cp "$OUT/.packages/bin/weed" "$OUT/weed"
rm -rf "$OUT/.packages"
