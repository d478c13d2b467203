# Who did what, without the content of requests and answers. The first rule that fits a request counts.
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages:
- RequestReceived
rules:
# Health checks and discovery.
- level: None
  nonResourceURLs:
  - /healthz*
  - /livez*
  - /readyz*
  - /version
  - /api*
  - /openapi*
# Events are written all the time. Deleting them could hide something.
- level: None
  verbs: [create, get, list, patch, update, watch]
  resources:
  - group: ""
    resources: [events]
  - group: events.k8s.io
    resources: [events]
# Who takes the lease of a component can stop it. Only the components' own renewals aren't logged.
- level: None
  users: [system:apiserver, system:kube-controller-manager, system:kube-scheduler]
  resources: &leases
  - group: coordination.k8s.io
    resources: [leases]
- level: None
  userGroups: [system:nodes, system:serviceaccounts:kube-system]
  resources: *leases
- level: Metadata
  namespaces: [kube-system, kube-node-lease]
  verbs: [create, delete, deletecollection, patch, update]
  resources: *leases
- level: None
  resources: *leases
# Whoever reads a Secret, also the cluster's own components.
- level: Metadata
  omitStages:
  - ResponseStarted
  resources:
  - group: ""
    resources:
    - secrets
# Whoever gets into pods or to their ports, also with a stolen token of a component. kubectl sends a `get` for this.
- level: Metadata
  resources:
  - group: ""
    resources:
    - nodes/proxy
    - pods/attach
    - pods/exec
    - pods/portforward
    - pods/proxy
    - services/proxy
# What the cluster's own components read.
- level: None
  verbs:
  - get
  - list
  - watch
  users:
  - system:apiserver
  - system:kube-controller-manager
  - system:kube-scheduler
- level: None
  verbs:
  - get
  - list
  - watch
  userGroups:
  - system:nodes
  - system:serviceaccounts:kube-system
- level: Metadata
