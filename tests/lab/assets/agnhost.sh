# agnhost.sh VERSION: the program of the test pods, from this version of Kubernetes.
# uses: go.sh kubernetes-module.sh
version=$1 packages=(k8s.io/kubernetes/test/images/agnhost)
. "$(dirname "$0")/kubernetes-module.sh"
go_install "" "${packages[@]}"
