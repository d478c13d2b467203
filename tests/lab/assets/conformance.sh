# conformance.sh VERSION: conformance tests of Kubernetes, and the images that they start.
# uses: go.sh kubernetes-module.sh image.sh image.py
(
  version=$1 packages=(k8s.io/kubernetes/test/images/agnhost)
  . "$(dirname "$0")/kubernetes-module.sh"
  cp -r "$(dirname "$0")/conformance" .
  go test -c -vet=off -trimpath -ldflags "-s -w $flags" -o "$OUT/e2e.test" ./conformance
  go_install "" "${packages[@]}"
)
. "$(dirname "$0")/image.sh"

clients=(--base "$base" --base "$ASSET_LAYERS/busybox" --base "$ASSET_LAYERS/clients")
# httpd is the same program, because the tests only roll it out and don't connect to it.
images=$("$OUT/e2e.test" --list-images | grep -E '^registry.k8s.io/e2e-test-images/(agnhost|httpd):')
for name in $images; do
  image "${name#*/}" "${clients[@]}" --entrypoint /agnhost --cmd pause "$OUT/agnhost=/agnhost"
done
rm "$OUT/agnhost"
