apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: grafana
resources: [namespace.yaml]
configMapGenerator:
  - name: kbootstrap-dashboards
    files: [cluster.json, etcd.json, nodes.json, workloads.json]
    options:
      # values.yaml refers to this name.
      disableNameSuffixHash: true
