# trivy.sh VERSION: Trivy, and in cache/ a made-up vulnerability database with one advisory.
# uses: prebuilt.sh
. "$(dirname "$0")/prebuilt.sh"
prebuilt trivy "$1"

mkdir -p "$OUT/cache/db" "$OUT/.work"
cp "$(dirname "$0")/trivy/main.go" "$OUT/.work/"
cd "$OUT/.work"
printf 'module lab/trivy\n\ngo 1.23\n\nrequire go.etcd.io/bbolt v1.4.3\n' > go.mod
# Not with go.sh, whose flags would compile the standard library again.
CGO_ENABLED=0 GOTOOLCHAIN=auto GOWORK=off go run -mod=mod -trimpath -buildvcs=false . "$OUT/cache/db"
rm -rf "$OUT/.work"
