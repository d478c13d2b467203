# dns.sh VERSION GO: the image of external-dns, with only the providers that the component `dns` offers. ko builds the
# published one: it has the program in /ko-app, and runs as root like its base image (.ko.yaml in its source).
# uses: go.sh image.sh image.py
(
  . "$(dirname "$0")/go.sh"
  # `module_source` uses the local Go, which can't even unpack a module that needs a newer one.
  export GOTOOLCHAIN=go$2
  module=sigs.k8s.io/external-dns
  go mod download "$module@v$1"
  cp -r "$(go env GOMODCACHE)/$module@v$1" "$work/source"
  chmod -R u+w "$work/source"
  cd "$work/source"
  sed -i -E -e '\#/provider/(aws|rfc2136)"|: +(aws|rfc2136)\.New,#b' \
    -e '\#/provider/[a-z0-9]+"|externaldns\.Provider\w+: #d' provider/factory/provider.go
  go_install "-X $module/pkg/version.Version=v$1" .
)
. "$(dirname "$0")/image.sh"

image "external-dns/external-dns:v$1" --base "$base" --user 0 --entrypoint /ko-app/external-dns "$OUT/external-dns=/ko-app/external-dns"
rm "$OUT/external-dns"
