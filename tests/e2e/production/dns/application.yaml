apiVersion: v1
kind: Namespace
metadata: {name: names}
---
apiVersion: v1
kind: Pod
metadata: {name: web, namespace: names, labels: {app: web}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
    - name: web
      image: registry.k8s.io/e2e-test-images/agnhost:2.47
      command: [/agnhost, netexec]
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: names}
spec:
  selector: {app: web}
  ports: [{port: 80, targetPort: 8080}]
