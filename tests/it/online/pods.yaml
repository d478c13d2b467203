apiVersion: batch/v1
kind: CronJob
metadata: {name: anywhere}
spec:
  jobTemplate:
    spec:
      template:
        spec:
          initContainers: [{name: a, image: busybox}]
          containers: [{name: b, image: "own.test/single:1"}, {name: c, image: "own.test/local:1", imagePullPolicy: Never}]
---
apiVersion: v1
kind: Pod
metadata: {name: selector}
spec:
  nodeSelector: {kubernetes.io/arch: amd64}
  containers: [{name: a, image: "own.test/single:2"}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: affinity}
spec:
  template:
    spec:
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [matchExpressions: [{key: kubernetes.io/arch, operator: In, values: [amd64]}]]
      containers: [{name: a, image: "own.test/single:3"}]
