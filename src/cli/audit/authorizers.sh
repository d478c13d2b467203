# Prints the API server's AuthorizationConfiguration, if it has one.
kb_file=$(sed -n 's/^ *- --authorization-config=//p' /etc/kubernetes/manifests/kube-apiserver.yaml 2> /dev/null | tail -n 1)
if [ -f "$kb_file" ]; then cat "$kb_file"; fi
