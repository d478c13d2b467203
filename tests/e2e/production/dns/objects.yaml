apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web, namespace: names}
spec:
  rules:
    - host: ingress.corp.test
      http: &web
        paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]
    - {host: corp.test, http: *web}
    - {host: "*.any.corp.test", http: *web}
    - {host: taken.corp.test, http: *web}
    - {host: other.corp.test, http: *web}
    - {host: web.private.test, http: *web}
    - {host: web.unlisted.test, http: *web}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: web, namespace: names}
spec:
  gatewayClassName: traefik
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: names}
spec:
  parentRefs: [{name: web}]
  hostnames: [route.corp.test]
  rules: [{backendRefs: [{name: web, port: 80}]}]
---
apiVersion: v1
kind: Service
metadata:
  name: balanced
  namespace: names
  annotations: {external-dns.kubernetes.io/hostname: service.corp.test}
spec:
  type: LoadBalancer
  selector: {app: web}
  ports: [{port: 80, targetPort: 8080}]
