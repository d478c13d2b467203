# In the worst order: each object needs one that comes later.
apiVersion: example.com/v1
kind: Menu
metadata:
  name: lunch
  namespace: shop
spec:
  dishes: 3
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  namespace: shop
spec:
  replicas: 2
  selector: { matchLabels: { app: web } }
  template:
    metadata:
      labels: { app: web }
    spec:
      # The API server drops this default.
      hostNetwork: false
      containers:
        - name: web
          image: registry.k8s.io/e2e-test-images/agnhost:2.47
          args: [netexec, --http-port=8080, --udp-port=-1]
          readinessProbe: { httpGet: { path: /, port: 8080 }, periodSeconds: 1 }
          volumeMounts:
            - { name: settings, mountPath: /settings/colour, subPath: colour }
            - { name: settings, mountPath: /settings/size, subPath: size }
      volumes:
        - name: settings
          configMap: { name: settings, defaultMode: 0444 }
---
apiVersion: v1
kind: Service
metadata:
  name: web
  namespace: shop
spec:
  selector: { app: web }
  ports: [{ port: 80, targetPort: 8080 }]
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: settings
  namespace: shop
data:
  colour: blue
  size: "3"
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: menu.example.com
spec:
  group: example.com
  scope: Namespaced
  # Not the plural that a program would guess.
  names: { kind: Menu, plural: menu, singular: menu, shortNames: [mn] }
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec: { type: object, properties: { dishes: { type: integer } } }
---
apiVersion: v1
kind: Namespace
metadata:
  name: shop
