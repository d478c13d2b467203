# shellcheck shell=bash
# Sourced by the recipes that create container images, in $OUT/images: the storage of a registry. All public
# registries are one registry here, because no name stands for two images.
work=$(mktemp -d "$OUT/.work.XXXX")
trap 'rm -rf "$work"' EXIT
image() { python3 "$(dirname "$0")/image.py" "$OUT/images" "$@"; }

# What every program expects to find.
base=$work/base
mkdir -p "$base"/{etc/ssl/certs,tmp,var/run,root}
chmod 1777 "$base/tmp"
printf 'root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534:nobody:/:/bin/false\nnonroot:x:65532:65532::/:/bin/false\n' > "$base/etc/passwd"
printf 'root:x:0:\nnogroup:x:65534:\nnonroot:x:65532:\n' > "$base/etc/group"
echo 'hosts: files dns' > "$base/etc/nsswitch.conf"
# shellcheck disable=SC2034  # used by recipes
network=(--base "$base" --base "$ASSET_LAYERS/busybox" --base "$ASSET_LAYERS/network")

# etcd_image VERSION: Kubernetes built the images up to 3.5.21 and 3.6.4 itself, without etcdutl (cluster/images/etcd in its
# source). Later ones are etcd's own.
etcd_image() {
  local programs=ASSET_ETCD_${1//./_} program files=()
  for program in etcd etcdctl etcdutl; do files+=("${!programs}/$program=/usr/local/bin/$program"); done
  case $1 in 3.5.? | 3.5.1? | 3.5.2[01] | 3.6.[0-4]) unset 'files[2]' ;; esac
  image "etcd:$1-0" --base "$base" "${files[@]}"
}
