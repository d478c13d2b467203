# tools.sh KUBERNETES: CoreDNS, kube-router, crictl, flannel's plugin, and the program of the test pods from this version of
# Kubernetes. They are built in one module, so that the libraries of Kubernetes, which are most of the work, compile only once.
# uses: go.sh kubernetes-module.sh
version=$1
coredns=github.com/coredns/coredns cri=github.com/kubernetes-sigs/cri-tools router=github.com/cloudnativelabs/kube-router/v2
cni=github.com/containernetworking/plugins
packages=(k8s.io/kubernetes/test/images/agnhost "$cri/cmd/crictl" "$router/cmd/kube-router")
. "$(dirname "$0")/kubernetes-module.sh"

# cri-tools 1.30.1 cannot be had.
printf 'require %s\n' "$coredns v1.11.3" "$cri v1.30.0" "$router v2.1.0" >> go.mod
echo "replace $cri => sigs.k8s.io/cri-tools v1.30.0" >> go.mod
mkdir coredns
{
  echo "package main"
  grep -E '^\s_ "' "$(module_source "$coredns@v1.11.3")/core/plugin/zplugin.go" |
    grep -vE '/(azure|clouddns|route53|trace|etcd|geoip|dnstap)"' | sed 's/^/import/'
  echo "import \"$coredns/coremain\""
  echo "func main() { coremain.Run() }"
} > coredns/main.go
go_install "-X $cri/pkg/version.Version=v1.30.0 -X $router/pkg/version.Version=v2.1.0" "${packages[@]}" ./coredns

# flannel's own plugin has no module that could be had; this is the last place where it was published.
build flannel "$cni@v0.9.1" ./plugins/meta/flannel
