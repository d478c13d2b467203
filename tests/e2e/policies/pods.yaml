apiVersion: v1
kind: List
items:
  - apiVersion: v1
    kind: Pod
    metadata: {name: web, namespace: closed}
    spec: &web
      terminationGracePeriodSeconds: 1
      tolerations: [{operator: Exists}]
      containers:
        - name: web
          image: registry.k8s.io/e2e-test-images/agnhost:2.47
          args: [netexec, --http-port=8080]
          readinessProbe: {httpGet: {port: 8080}, periodSeconds: 1}
  - apiVersion: v1
    kind: Pod
    metadata: {name: web, namespace: default}
    spec: *web
