<% if acme_email %>
# Proves that the cluster has a domain with a page that the server reads over HTTP.
apiVersion: cert-manager.io/v1
kind: ClusterIssuer
metadata:
  name: letsencrypt
spec:
  acme:
    email: << acme_email >>
    server: << acme_server >>
    privateKeySecretRef:
      name: letsencrypt
    solvers:
      - http01:
          ingress:
            ingressClassName: traefik
            # The default would open a port on every node.
            serviceType: ClusterIP
<% endif %>
