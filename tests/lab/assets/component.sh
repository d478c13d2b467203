# component.sh IMAGE:VERSION PATH MODULE PACKAGE: an image with one Go program at PATH, for a component in playbooks/platform.
# uses: go.sh image.sh image.py
name=${2##*/}
(
  . "$(dirname "$0")/go.sh"
  # These modules are younger than the Go that Kubernetes needs.
  export GOTOOLCHAIN=auto
  build "$name" "$3@${1#*:}" "$4"
)
. "$(dirname "$0")/image.sh"

image "$1" --base "$base" --entrypoint "$2" "$OUT/$name=$2"
rm "$OUT/$name"
