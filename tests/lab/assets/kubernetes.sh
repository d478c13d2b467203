# kubernetes.sh VERSION [prebuilt]: the seven programs of one Kubernetes version. conda-forge has some versions prebuilt, which
# saves ten minutes each if this machine has micromamba.
# uses: go.sh kubernetes-module.sh
version=$1
programs=(kubeadm kubelet kubectl kube-apiserver kube-controller-manager kube-scheduler kube-proxy)

if [ "${2-}" = prebuilt ] && command -v micromamba > /dev/null; then
  # Everything stays in this folder. Only the kubelet needs a library, and the nodes have it.
  micromamba create --quiet --yes --no-deps --root-prefix "$OUT/.conda" --prefix "$OUT/.conda/kubernetes" \
    --override-channels --channel conda-forge kubernetes-{server,node,client}"==$version"
  for program in "${programs[@]}"; do cp "$OUT/.conda/kubernetes/bin/$program" "$OUT/"; done
  rm -rf "$OUT/.conda"
  exit
fi

packages=("${programs[@]/#/k8s.io/kubernetes/cmd/}")
. "$(dirname "$0")/kubernetes-module.sh"
go_install "$flags" "${packages[@]}"
