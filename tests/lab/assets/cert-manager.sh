# cert-manager.sh VERSION: cert-manager's images and definitions. Its module has no main packages: they are in the folder
# cert-manager.
# uses: go.sh image.sh image.py
(
  . "$(dirname "$0")/go.sh"
  # Its module is younger than the Go that Kubernetes needs.
  export GOTOOLCHAIN=auto
  source=$(module_source "github.com/cert-manager/cert-manager@v$1")
  cp -r "$source" "$work/source"
  chmod -R u+w "$work/source"
  cp -r "$(dirname "$0")/cert-manager" "$work/source/cmd"
  cd "$work/source"
  go_install "-X github.com/cert-manager/cert-manager/pkg/util.AppVersion=v$1" ./cmd/...
  mkdir "$OUT/crds"
  cp deploy/crds/*.yaml "$OUT/crds/"
)
. "$(dirname "$0")/image.sh"

for program in cainjector controller webhook; do
  image "jetstack/cert-manager-$program:v$1" --base "$base" --entrypoint "/$program" "$OUT/$program=/$program"
  rm "$OUT/$program"
done
# Its pods name no user, so they depend on that of the base image, distroless' nonroot.
solver=/app/cmd/acmesolver/acmesolver
image "jetstack/cert-manager-acmesolver:v$1" --base "$base" --user 65532 --entrypoint "$solver" "$OUT/acmesolver=$solver"
rm "$OUT/acmesolver"
