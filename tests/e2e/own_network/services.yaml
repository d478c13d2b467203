apiVersion: v1
kind: ServiceAccount
metadata: { name: services }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: services }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:node-proxier" }
subjects: [{ kind: ServiceAccount, name: services, namespace: kube-system }]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: services }
spec:
  selector: { matchLabels: { app: services } }
  template:
    metadata: { labels: { app: services } }
    spec:
      serviceAccountName: services
      hostNetwork: true
      tolerations: [{ operator: Exists }]
      containers:
        - name: proxy
          image: registry.k8s.io/kube-proxy:v1.30.3
          command: [/usr/local/bin/kube-proxy, --conntrack-max-per-core=0, --cluster-cidr=10.244.0.0/16]
          env:
            - { name: KUBERNETES_SERVICE_HOST, value: "@API@" }
            - { name: KUBERNETES_SERVICE_PORT, value: "7443" }
          securityContext: { privileged: true }
