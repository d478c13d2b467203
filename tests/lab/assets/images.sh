# images.sh: the images that don't depend on the version of Kubernetes: pod network, test pods, and an etcd for upgrades.
# uses: image.sh image.py
. "$(dirname "$0")/image.sh"

etcd_image 3.5.21
image flannel/flannel:v0.28.11 "${network[@]}" --entrypoint /opt/bin/flanneld "$ASSET_TOOLS/flanneld=/opt/bin/flanneld"
image flannel/flannel-cni-plugin:v1.5.1-flannel2 --base "$base" --base "$ASSET_LAYERS/busybox" "$ASSET_TOOLS/flannel=/flannel"
# The same program with two tags, because tests only check that another version is rolled out.
for version in v2.1.0 v2.1.0-lab; do
  image "cloudnativelabs/kube-router:$version" "${network[@]}" --entrypoint /usr/local/bin/kube-router \
    "$ASSET_TOOLS/kube-router=/usr/local/bin/kube-router"
done

# What tests of Kubernetes run in pods: every applet of busybox by its name, curl, and an nc that knows -v.
clients=(--base "$base" --base "$ASSET_LAYERS/busybox" --base "$ASSET_LAYERS/clients")
image e2e-test-images/agnhost:2.47 "${clients[@]}" --entrypoint /agnhost --cmd pause "$ASSET_KUBERNETES_1_30_14/agnhost=/agnhost"
image e2e-test-images/busybox:1.36.1-1 "${clients[@]}" --cmd sh
