apiVersion: v1
kind: Namespace
metadata:
  name: networks
---
apiVersion: v1
kind: Service
metadata:
  name: server
  namespace: networks
spec:
  ipFamilyPolicy: RequireDualStack
  selector: { app: server }
  ports: [{ port: 8080 }]
---
apiVersion: v1
kind: Pod
metadata:
  name: server
  namespace: networks
  labels: { app: server }
spec:
  nodeName: w1
  terminationGracePeriodSeconds: 1
  containers:
    - name: server
      image: registry.k8s.io/e2e-test-images/agnhost:2.47
      args: [netexec, --http-port=8080]
---
apiVersion: v1
kind: Pod
metadata:
  name: client
  namespace: networks
spec:
  nodeName: cp1
  terminationGracePeriodSeconds: 1
  containers:
    - name: client
      image: registry.k8s.io/e2e-test-images/agnhost:2.47
