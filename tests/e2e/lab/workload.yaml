apiVersion: v1
kind: Namespace
metadata:
  name: rolling
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  namespace: rolling
spec:
  replicas: 3
  selector: { matchLabels: { app: web } }
  template:
    metadata:
      labels: { app: web }
    spec:
      terminationGracePeriodSeconds: 30
      # With two workers, one of them has two pods.
      topologySpreadConstraints:
        - { maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: { matchLabels: { app: web } } }
      containers:
        - name: web
          image: registry.k8s.io/e2e-test-images/agnhost:2.47
          # Keep responding while proxies learn about the shutdown, as every service should.
          args: [netexec, --http-port=8080, --udp-port=-1, --delay-shutdown=8]
          resources: { limits: { memory: 128Mi } }
          readinessProbe: { httpGet: { path: /, port: 8080 }, periodSeconds: 1 }
---
apiVersion: v1
kind: Service
metadata:
  name: web
  namespace: rolling
spec:
  clusterIP: 10.96.77.77
  selector: { app: web }
  ports: [{ port: 80, targetPort: 8080 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: web
  namespace: rolling
spec:
  minAvailable: 2
  selector: { matchLabels: { app: web } }
