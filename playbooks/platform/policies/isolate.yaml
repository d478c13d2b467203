<% for namespace in isolate or [] %>
<% if namespace != "default" %>
---
apiVersion: v1
kind: Namespace
metadata:
  name: << namespace >>
<% endif %>
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: kbootstrap-default-deny
  namespace: << namespace >>
spec:
  podSelector: {}
  policyTypes: [Ingress, Egress]
  <% if "monitoring" in cluster.components %>
  ingress:
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: kube-monitoring
          podSelector:
            matchLabels:
              app.kubernetes.io/name: prometheus
  <% endif %>
  egress:
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: kube-system
          podSelector:
            matchLabels:
              k8s-app: kube-dns
      ports:
        - { port: 53, protocol: UDP }
        - { port: 53, protocol: TCP }
<% if "certificates" in cluster.components and cluster.components.certificates.acme_email %>
---
# cert-manager answers challenges from a pod beside the Ingress. Without this, certificates would expire.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: kbootstrap-acme
  namespace: << namespace >>
spec:
  podSelector:
    matchLabels:
      acme.cert-manager.io/http01-solver: "true"
  policyTypes: [Ingress]
  ingress:
    - ports:
        - { port: 8089, protocol: TCP }
<% endif %>
<% endfor %>
