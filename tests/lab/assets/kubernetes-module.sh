# shellcheck shell=bash disable=SC2154  # set by the recipe
# Sourced by the recipes that build `packages` of Kubernetes `version`: enters a module in which they build, and sets `flags`
# for the linker. If the module of that patch isn't published, an older patch gets its name.
. "$(dirname "$0")/go.sh"
minor=$(cut -d. -f2 <<< "$version")

# The module k8s.io/kubernetes replaces its staging modules by folders that its zip does not hold. A module of our own
# requires it, and replaces each of them by its published twin (v1.30.14 -> v0.30.14).
read -r _ published <<< "$(nearest_patch k8s.io/kubernetes "v1.$minor" "${version##*.}")"
source=$(module_source "k8s.io/kubernetes@$published")
use_toolchain "$source"
staging=$(grep -oE '^(replace)?[[:space:]]*k8s.io/[a-z-]+ => ./staging' "$source/go.mod" | grep -oE 'k8s.io/[a-z-]+')
versions=$(cd "$work" && xargs -P 8 -I{} bash -c "nearest_patch {} v0.$minor ${version##*.}" <<< "$staging")
{
  echo "module lab/kubernetes"
  grep -E '^(go|godebug|toolchain) ' "$source/go.mod"
  sed -n '/^godebug (/,/^)/p' "$source/go.mod"
  echo "require k8s.io/kubernetes $published"
  while read -r module v; do echo "replace $module => $module $v"; done <<< "$versions"
} > "$work/go.mod"
cp "$source/go.sum" "$work/"
{
  echo "package tools"
  printf 'import _ "%s"\n' "${packages[@]}"
} > "$work/tools.go"

flags=
for p in k8s.io/component-base/version k8s.io/client-go/pkg/version; do
  flags+=" -X $p.gitVersion=v$version -X $p.gitMajor=1 -X $p.gitMinor=$minor"
  flags+=" -X $p.gitTreeState=clean -X $p.gitCommit=lab -X $p.buildDate=2025-06-17T00:00:00Z"
done
cd "$work" || exit
# The cloud providers of old would be a third of the work, and no lab has a cloud.
export GOFLAGS="$GOFLAGS -tags=providerless"
echo "building from $published; staging modules of an older patch:"
grep -v " v0.$minor.${version##*.}\$" <<< "$versions" || echo none
