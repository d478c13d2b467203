# traefik.sh VERSION GATEWAY-API: Traefik's image, and the definitions of the Gateway API.
# uses: go.sh image.sh image.py
(
  . "$(dirname "$0")/go.sh"
  # Its module is younger than the Go that Kubernetes needs.
  export GOTOOLCHAIN=auto
  mkdir "$OUT/crds"
  cp "$(module_source "sigs.k8s.io/gateway-api@v$2")"/config/crd/standard/*.yaml "$OUT/crds/"
  source=$(module_source "github.com/traefik/traefik/v3@v$1")
  cp -r "$source" "$work/source"
  chmod -R u+w "$work/source"
  cd "$work/source"
  # Two of the modules that it needs aren't published: one for extensions of its configuration, which has no fields, ...
  mkdir pkg/config/dynamic/ext
  printf 'module github.com/traefik/traefik/dynamic/ext\n\ngo 1.24.0\n' > pkg/config/dynamic/ext/go.mod
  # Some releases use only the first two types.
  cat > pkg/config/dynamic/ext/ext.go << 'GO'
package ext

type HTTP struct{}

type Router struct{}

type RouterIng struct{}

func (RouterIng) ToRouter() Router { return Router{} }
GO
  # ... and a fork for passwords. The original only can't tell browsers that a nonce has expired.
  go mod edit -replace github.com/abbot/go-http-auth=github.com/abbot/go-http-auth@v0.4.1-0.20220112235402-e1cee1c72f2f
  sed -i 's/RequireAuthStale/RequireAuth/' pkg/middlewares/auth/digest_auth.go
  # The clients of DNS providers would be most of the work. Certificates come from cert-manager.
  sed -i -e '\#/providers/dns"#d' -e 's/dns.NewDNSChallengeProviderByName(.*/nil, errors.ErrUnsupported/' pkg/provider/acme/provider.go
  go_install "-X github.com/traefik/traefik/v3/pkg/version.Version=$1" ./cmd/traefik
)
. "$(dirname "$0")/image.sh"

image "library/traefik:v$1" --base "$base" --entrypoint /traefik "$OUT/traefik=/traefik"
rm "$OUT/traefik"
