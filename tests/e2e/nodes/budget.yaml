apiVersion: v1
kind: Namespace
metadata: {name: budget}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: held, namespace: budget}
spec:
  replicas: 1
  selector: {matchLabels: {app: held}}
  template:
    metadata: {labels: {app: held}}
    spec:
      nodeSelector: {kubernetes.io/hostname: "@NODE@"}
      terminationGracePeriodSeconds: 1
      containers:
        - {name: pause, image: "registry.k8s.io/pause:3.9", imagePullPolicy: IfNotPresent}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: never, namespace: budget}
spec:
  minAvailable: 1
  selector: {matchLabels: {app: held}}
