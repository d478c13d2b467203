apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: acme
  namespace: names
  annotations: {cert-manager.io/cluster-issuer: letsencrypt}
spec:
  tls: [{hosts: [acme.corp.test], secretName: acme}]
  rules:
    - host: acme.corp.test
      http:
        paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]
