apiVersion: v1
kind: ServiceAccount
metadata:
  name: traefik
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: traefik
rules:
  # Secrets have the certificates.
  - apiGroups: [""]
    resources: [configmaps, namespaces, secrets, services]
    verbs: [get, list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get, list, watch]
  - apiGroups: [networking.k8s.io]
    resources: [ingressclasses, ingresses]
    verbs: [get, list, watch]
  - apiGroups: [networking.k8s.io]
    resources: [ingresses/status]
    verbs: [update]
  - apiGroups: [gateway.networking.k8s.io]
    resources: [backendtlspolicies, gatewayclasses, gateways, grpcroutes, httproutes, referencegrants, tlsroutes]
    verbs: [get, list, watch]
  - apiGroups: [gateway.networking.k8s.io]
    resources:
      - backendtlspolicies/status
      - gatewayclasses/status
      - gateways/status
      - grpcroutes/status
      - httproutes/status
      - tlsroutes/status
    verbs: [update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: traefik
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: traefik
subjects:
  - kind: ServiceAccount
    name: traefik
    namespace: kube-system
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata:
  name: traefik
  annotations:
    ingressclass.kubernetes.io/is-default-class: "true"
spec:
  controller: traefik.io/ingress-controller
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata:
  name: traefik
spec:
  controllerName: traefik.io/gateway-controller
---
apiVersion: v1
kind: Service
metadata:
  name: traefik
  namespace: kube-system
spec:
  type: LoadBalancer
  selector:
    app.kubernetes.io/name: traefik
  # Without an IP, clients use these ports of the nodes. They should be free: Services that don't ask for a port get one above
  # 30085.
  ports:
    - name: http
      port: 80
      targetPort: http
      nodePort: 30080
    - name: https
      port: 443
      targetPort: https
      nodePort: 30043
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: traefik
  namespace: kube-system
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: traefik
  template:
    metadata:
      labels:
        app.kubernetes.io/name: traefik
    spec:
      serviceAccountName: traefik
      priorityClassName: system-cluster-critical
      # For clusters without workers.
      tolerations:
        - key: node-role.kubernetes.io/control-plane
          operator: Exists
          effect: NoSchedule
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: traefik
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        runAsGroup: 65534
        seccompProfile:
          type: RuntimeDefault
        # Listeners of the Gateway API have the ports that Traefik itself listens on, so it needs 80 and 443.
        sysctls:
          - name: net.ipv4.ip_unprivileged_port_start
            value: "80"
      containers:
        - name: traefik
          image: docker.io/library/traefik:v3.7.13
          args:
            - --global.checkNewVersion=false
            - --ping
            - --entryPoints.web.address=:80
            - --entryPoints.websecure.address=:443
            # While the pod is removed from the Service, it still gets new connections.
            - --entryPoints.web.transport.lifeCycle.requestAcceptGraceTimeout=5s
            - --entryPoints.websecure.transport.lifeCycle.requestAcceptGraceTimeout=5s
            # If an Ingress has `tls`, this provider redirects HTTP to HTTPS. Traefik's older one ignores it, and answers only
            # over HTTP. The pages that Let's Encrypt reads stay there: cert-manager's Ingresses for them have no `tls`.
            - --providers.kubernetesIngressNGINX.httpEntryPoint=web
            - --providers.kubernetesIngressNGINX.httpsEntryPoint=websecure
            - --providers.kubernetesIngressNGINX.ingressClass=traefik
            - --providers.kubernetesIngressNGINX.controllerClass=traefik.io/ingress-controller
            - --providers.kubernetesIngressNGINX.watchIngressWithoutClass=true
            - --providers.kubernetesIngressNGINX.publishService=kube-system/traefik
            # Otherwise, anyone who may create an Ingress could publish other namespaces' services.
            - --providers.kubernetesIngressNGINX.disableSvcExternalName=true
            # After so many seconds, requests for pods on a failed node go to other pods. The default is a minute.
            - --providers.kubernetesIngressNGINX.proxyConnectTimeout=5
            - --providers.kubernetesGateway.statusAddress.service.namespace=kube-system
            - --providers.kubernetesGateway.statusAddress.service.name=traefik
          ports:
            - name: http
              containerPort: 80
            - name: https
              containerPort: 443
            - name: ping
              containerPort: 8080
          readinessProbe:
            timeoutSeconds: 5
            httpGet:
              path: /ping
              port: ping
            # It answers before it has read the Ingresses and routes.
            initialDelaySeconds: 5
          livenessProbe:
            timeoutSeconds: 5
            failureThreshold: 12
            httpGet:
              path: /ping
              port: ping
          resources:
            requests:
              cpu: 50m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            # Traefik buffers requests and responses in /tmp, and an emptyDir would block drains. The image's other files
            # belong to root, so this user can't change them.
            readOnlyRootFilesystem: false
            capabilities:
              drop: [ALL]
