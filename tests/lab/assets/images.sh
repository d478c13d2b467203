# images.sh: the images that don't depend on the version of Kubernetes: pod network and test pods.
# uses: image.sh image.py
. "$(dirname "$0")/image.sh"

# kbootstrap's images, and those of its earlier releases.
for owner in flannel-io flannel; do
  image "$owner/flannel:v0.28.11" "${network[@]}" --entrypoint /opt/bin/flanneld "$ASSET_FLANNEL/flanneld=/opt/bin/flanneld"
done
for name in flannel-io/flannel-cni-plugin:v1.10.0-flannel1 flannel/flannel-cni-plugin:v1.5.1-flannel2; do
  image "$name" --base "$base" --base "$ASSET_LAYERS/busybox" "$ASSET_TOOLS/flannel=/flannel"
done
# Only v2.1.0 is published as a module. With the last tag, tests check that another version is rolled out.
for version in v2.1.0 v2.11.1 v2.11.1-lab; do
  image "cloudnativelabs/kube-router:$version" "${network[@]}" --entrypoint /usr/local/bin/kube-router \
    "$ASSET_TOOLS/kube-router=/usr/local/bin/kube-router"
done

# What tests of Kubernetes run in pods: every applet of busybox by its name, curl, and an nc that knows -v.
clients=(--base "$base" --base "$ASSET_LAYERS/busybox" --base "$ASSET_LAYERS/clients")
image e2e-test-images/agnhost:2.47 "${clients[@]}" --entrypoint /agnhost --cmd pause "$ASSET_TOOLS/agnhost=/agnhost"
image e2e-test-images/busybox:1.36.1-1 "${clients[@]}" --cmd sh
