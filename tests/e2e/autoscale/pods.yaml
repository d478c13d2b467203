apiVersion: v1
kind: Namespace
metadata: {name: work}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: oversized, namespace: work}
spec:
  selector: {matchLabels: {app: oversized}}
  template:
    metadata: {labels: {app: oversized}}
    spec:
      containers:
        - {name: pause, image: "registry.k8s.io/pause:3.9", resources: {requests: {cpu: 4096}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: work}
spec:
  replicas: 0
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      nodeSelector: {kbootstrap/pool: web}
      terminationGracePeriodSeconds: 1
      containers:
        - {name: pause, image: "registry.k8s.io/pause:3.9", resources: {requests: {cpu: 300m, memory: 256Mi}}}
