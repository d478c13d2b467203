#!/bin/bash
# summary: Build everything that a lab serves (packages, images, node root), once
. "$(dirname "$0")/../lib/common.sh"
. "$LAB_DIR/lib/assets.sh"
. "$LAB_DIR/lib/build.sh"
. "$LAB_DIR/lib/host.sh"

quiet=
if [ "${1-}" = --quiet ]; then
  quiet=1
  shift
fi
case ${1-} in
  "") ;;
  -h | --help)
    cat << HELP
Usage: lab assets [--quiet] [--all | NAME…]

Builds what the tests need without --long, or only the named assets and what they need, in
  $LAB_CACHE
Assets that exist already are skipped. If it's interrupted, the next run continues.

  --quiet  say nothing if there is nothing to build
  --all    also build what is marked with * below

HELP
    read_assets
    for name in "${ASSET_NAMES[@]}"; do
      [[ " ${ASSET_DEFAULT[*]} " == *" $name "* ]] && mark=' ' || mark='*'
      printf ' %s %-20s %s\n' "$mark" "$name" "${ASSET_TITLE[$name]}"
    done
    exit 0
    ;;
  --all) ;;
  -*) usage_error "no option \`$1\` (\`lab assets --help\`)" ;;
esac

read_assets
declare -A wanted=()
want() {
  local need
  [ -n "${ASSET_DIGEST[$1]-}" ] || usage_error "no asset \`$1\` (\`lab assets --help\` lists them)"
  wanted[$1]=1
  ! is_built "$1" || return 0
  for need in ${ASSET_NEEDS[$1]}; do want "$need"; done
}
names=("${@:-${ASSET_DEFAULT[@]}}")
[ "${1-}" != --all ] || names=("${ASSET_NAMES[@]}")
for name in "${names[@]}"; do want "$name"; done

missing=()
for name in "${ASSET_NAMES[@]}"; do
  [ -n "${wanted[$name]-}" ] || continue
  is_built "$name" || missing+=("$name")
done
if [ ${#missing[@]} = 0 ]; then
  [ -n "$quiet" ] || say "The lab's assets are complete: $LAB_CACHE"
  exit 0
fi

need_root
need_space
need_host
command -v go > /dev/null || die "Go is missing: install it from go.dev/dl"
need_host_tools "${BUILD_TOOLS[@]}"
trap 'interrupted 130' INT
trap 'interrupted 143' TERM HUP
start=$SECONDS
mkdir -p "$LAB_CACHE/lock"
if [ "${missing[0]}" = keys ]; then
  make_keys
  missing=("${missing[@]:1}")
fi
say "Building ${#missing[@]} of the lab's assets in $LAB_CACHE"
build_assets "${missing[@]}"
say "The lab's assets are complete: $LAB_CACHE ($(duration $((SECONDS - start))))"
