# shellcheck shell=bash
# Sourced by the recipes that build Go programs. Everything comes from published modules, since nothing prebuilt can be had.

# Kubernetes of this age needs the Go of its time: built with Go 1.26, kubeadm 1.30 rejects every IPv4 subnet in its
# preflight (HTTPProxyCIDR: invalid IP-literal). The toolchain itself comes as a module.
export GOTOOLCHAIN=go1.23.10
# Not every module is in the checksum database (staging modules of Kubernetes, for one).
export GONOSUMDB='k8s.io/*,sigs.k8s.io/*,go.etcd.io/*,github.com/*'
export CGO_ENABLED=0 GOOS=linux GOARCH=amd64 GOWORK=off
# Most of the time of a first test run is spent in Go's compiler. It's faster without debug information, inlining and frequent
# garbage collection.
export GOFLAGS="-buildvcs=false -mod=mod '-gcflags=all=-dwarf=false -l' -gcflags=std=-dwarf=false" GOGC=400
# In the lab's cache, so that an interrupted build goes on where it was.
export GOCACHE=$LAB_CACHE/go-build

# module_source MODULE@VERSION: prints the folder it was unpacked in.
module_source() { GOTOOLCHAIN=local go mod download -json "$1" | sed -n 's/.*"Dir": "\(.*\)",/\1/p'; }

# nearest_patch MODULE vX.Y PATCH: prints "MODULE VERSION" for the newest published patch that isn't newer, because some
# patches of some modules aren't published.
nearest_patch() {
  local patch
  for ((patch = $3; patch >= 0; patch--)); do
    GOTOOLCHAIN=local go mod download "$1@$2.$patch" > /dev/null 2>&1 && { echo "$1 $2.$patch"; return; }
  done
  echo "no version of $1" >&2
  return 1
}
export -f nearest_patch

# use_toolchain SOURCE: the Go release that a module asks for, if it's newer than ours.
use_toolchain() {
  local wanted
  wanted=$(sed -n 's/^toolchain go//p' "$1/go.mod")
  [ -n "$wanted" ] || wanted=$(sed -n 's/^go //p' "$1/go.mod")
  case $wanted in *.*.*) ;; *) wanted=$wanted.0 ;; esac
  if [ "$(printf '%s\n' "$wanted" "${GOTOOLCHAIN#go}" | sort -V | tail -n 1)" = "$wanted" ]; then export GOTOOLCHAIN=go$wanted; fi
}

# go_install LDFLAGS PACKAGE…: builds programs into $OUT.
go_install() {
  local flags="-s -w $1"
  shift
  go build -trimpath -ldflags "$flags" -o "$OUT/" "$@"
}

# build NAME MODULE@VERSION PACKAGE [LDFLAGS]: a module that builds alone, in a copy that can be written to. `without` has
# the imports to remove from the file `at`: clients of clouds would be half of the work, and no lab has a cloud.
build() {
  local source
  echo "building $1 of $2"
  source=$(module_source "$2")
  use_toolchain "$source"
  cp -r "$source" "$work/$1"
  chmod -R u+w "$work/$1"
  cd "$work/$1"
  [ -z "${without-}" ] || sed -i -E "\\#/($without)\"#d" "${at:?}"
  go build -trimpath -ldflags "-s -w ${4-}" -o "$OUT/$1" "$3"
}

work=$(mktemp -d "$OUT/.work.XXXX")
trap 'rm -rf "$work"' EXIT
