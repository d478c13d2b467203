# Enforces NetworkPolicies only: flannel connects pods, and kube-proxy handles services.
apiVersion: v1
kind: ServiceAccount
metadata: {name: kube-router, namespace: kube-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: kube-router}
rules:
- {apiGroups: [""], resources: [namespaces, pods, services, nodes, endpoints], verbs: [list, get, watch]}
- {apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [list, get, watch]}
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, get, watch]}
- {apiGroups: [""], resources: [services/status], verbs: [update]}
- {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: kube-router}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: kube-router}
subjects: [{kind: ServiceAccount, name: kube-router, namespace: kube-system}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: kube-router, namespace: kube-system, labels: {k8s-app: kube-router}}
spec:
  selector: {matchLabels: {k8s-app: kube-router}}
  template:
    metadata: {labels: {k8s-app: kube-router}}
    spec:
      priorityClassName: system-node-critical
      serviceAccountName: kube-router
      hostNetwork: true
      tolerations: [{operator: Exists}]
      containers:
      - name: kube-router
        image: docker.io/cloudnativelabs/kube-router:v2.11.1
        args: [--run-router=false, --run-firewall=true, --run-service-proxy=false, --kubeconfig=]
        env:
        - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        livenessProbe: {httpGet: {path: /healthz, port: 20244}, initialDelaySeconds: 10, periodSeconds: 3}
        securityContext: {privileged: true}
        volumeMounts: [{name: xt, mountPath: /run/xtables.lock}, {name: mod, mountPath: /lib/modules, readOnly: true}]
      volumes:
      - {name: xt, hostPath: {path: /run/xtables.lock, type: FileOrCreate}}
      - {name: mod, hostPath: {path: /lib/modules}}
