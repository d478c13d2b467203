# helm.sh VERSION: Helm, for tests of charts.
# uses: go.sh
if command -v micromamba > /dev/null; then
  micromamba create --quiet --yes --no-deps --root-prefix "$OUT/.conda" --prefix "$OUT/.conda/helm" \
    --override-channels --channel conda-forge "kubernetes-helm==$1"
  cp "$OUT/.conda/helm/bin/helm" "$OUT/"
  rm -rf "$OUT/.conda"
  exit
fi
. "$(dirname "$0")/go.sh"
# Its module is younger than the Go that Kubernetes needs.
export GOTOOLCHAIN=auto
build helm "helm.sh/helm/v4@v$1" ./cmd/helm
