apiVersion: v1
kind: Namespace
metadata:
  name: kube-monitoring
  labels:
    # node_exporter reads the host's file systems and network.
    pod-security.kubernetes.io/enforce: privileged
    pod-security.kubernetes.io/audit: privileged
    pod-security.kubernetes.io/warn: privileged
---
# A node that runs short evicts these pods last. Unlike the system's classes, it never takes the place of other pods.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: kbootstrap-monitoring
value: 1000000000
preemptionPolicy: Never
---
# These programs have no login.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: own-pods
  namespace: kube-monitoring
spec:
  podSelector: {}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector: {}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: readers
  namespace: kube-monitoring
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: prometheus
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector:
            matchLabels:
              kbootstrap/reads-metrics: "true"
<% if "logs" in cluster.components %>
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: intrusion-alerts
  namespace: kube-monitoring
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: alertmanager
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: kube-logs
          podSelector:
            matchLabels:
              app.kubernetes.io/name: vmalert
      ports:
        - port: 9093
<% endif %>
