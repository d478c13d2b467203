# Only Argo CD's API server would create this project.
apiVersion: argoproj.io/v1alpha1
kind: AppProject
metadata:
  name: default
  namespace: argocd
spec:
  sourceRepos: ["*"]
  destinations:
    - { server: "*", namespace: "*" }
  clusterResourceWhitelist:
    - { group: "*", kind: "*" }
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: apps
  namespace: argocd
  annotations:
    # `up --prune` must not delete it: Argo CD would run the hooks that uninstall a chart.
    helm.sh/resource-policy: keep
spec:
  project: default
  # Argo CD detects the type of the folder, unless a key such as `helm` or `directory` sets it.
  source:
    repoURL: << repository >>
    path: << path >>
    targetRevision: << revision >>
    <% if release %>
    helm:
      releaseName: << release >>
    <% endif %>
  destination:
    server: https://kubernetes.default.svc
    namespace: << namespace >>
  syncPolicy:
    # Without `allowEmpty`, an empty folder deletes nothing.
    automated:
      prune: true
      selfHeal: true
    syncOptions: [CreateNamespace=true]
    # Retries take the newest commit, but keep the old `source`. So they must end.
    retry:
      limit: 10
      refresh: true
      backoff:
        duration: 5s
        factor: 2
        maxDuration: 30s
