apiVersion: v1
kind: ServiceAccount
metadata:
  name: cert-manager
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: cert-manager
rules:
  - apiGroups: [cert-manager.io]
    resources: [certificates, certificaterequests]
    verbs: [get, list, watch, create, update, patch, delete]
  - apiGroups: [cert-manager.io]
    resources: [clusterissuers, issuers]
    verbs: [get, list, watch, update, patch]
  - apiGroups: [cert-manager.io]
    resources: [certificates/status, certificaterequests/status, clusterissuers/status, issuers/status]
    verbs: [update, patch]
  - apiGroups: [cert-manager.io]
    resources: [certificates/finalizers, certificaterequests/finalizers, clusterissuers/finalizers, issuers/finalizers]
    verbs: [update]
  - apiGroups: [cert-manager.io]
    resources: [signers]
    resourceNames: [clusterissuers.cert-manager.io/*, issuers.cert-manager.io/*]
    verbs: [approve]
  - apiGroups: [acme.cert-manager.io]
    resources: [challenges, orders]
    verbs: [get, list, watch, create, update, patch, delete]
  - apiGroups: [acme.cert-manager.io]
    resources: [challenges/status, orders/status]
    verbs: [update, patch]
  - apiGroups: [acme.cert-manager.io]
    resources: [challenges/finalizers, orders/finalizers]
    verbs: [update]
  # Certificates and their keys are Secrets in the namespaces that use them.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, list, watch, create, update, patch, delete]
  # Ingresses may ask for certificates. ACME servers read a page, which a pod serves.
  - apiGroups: [networking.k8s.io]
    resources: [ingresses]
    verbs: [get, list, watch, create, update, delete]
  - apiGroups: [networking.k8s.io]
    resources: [ingresses/finalizers]
    verbs: [update]
  - apiGroups: [""]
    resources: [pods, services]
    verbs: [get, list, watch, create, delete]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: cert-manager
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: cert-manager
subjects:
  - kind: ServiceAccount
    name: cert-manager
    namespace: kube-system
---
# Only one of its pods works at a time.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: cert-manager
  namespace: kube-system
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [cert-manager-controller]
    verbs: [get, update, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: cert-manager
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: cert-manager
subjects:
  - kind: ServiceAccount
    name: cert-manager
    namespace: kube-system
---
# Everyone who may view or edit a namespace may do the same with its certificates.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: cert-manager-view
  labels:
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [cert-manager.io]
    resources: [certificates, certificaterequests, issuers]
    verbs: [get, list, watch]
  - apiGroups: [acme.cert-manager.io]
    resources: [challenges, orders]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: cert-manager-edit
  labels:
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
  - apiGroups: [cert-manager.io]
    resources: [certificates, certificaterequests, issuers]
    verbs: [create, update, patch, delete]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: cert-manager
  namespace: kube-system
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: cert-manager
  template:
    metadata:
      labels:
        app.kubernetes.io/name: cert-manager
      <% if acme_ca_file %>
      annotations:
        kbootstrap/secret: << secret_digest >>
      <% endif %>
    spec:
      serviceAccountName: cert-manager
      priorityClassName: system-cluster-critical
      # With its permissions, a compromised worker could take over the cluster.
      nodeSelector:
        node-role.kubernetes.io/control-plane: ""
      tolerations:
        - key: node-role.kubernetes.io/control-plane
          operator: Exists
          effect: NoSchedule
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        runAsGroup: 65534
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: controller
          image: quay.io/jetstack/cert-manager-controller:v1.21.3
          <% if acme_ca_file or cluster.proxy %>
          env:
            <% if acme_ca_file %>
            # Go still reads the image's file with the public CAs.
            - name: SSL_CERT_DIR
              value: /etc/settings
            <% endif %>
            << file("../parts/proxy.yaml", 12) >>
          <% endif %>
          ports:
            - name: health
              containerPort: 9403
          livenessProbe:
            timeoutSeconds: 5
            failureThreshold: 12
            httpGet:
              path: /livez
              port: health
          resources:
            requests:
              cpu: 10m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          <% if acme_ca_file %>
          volumeMounts:
            - name: settings
              mountPath: /etc/settings
      volumes:
        - name: settings
          secret:
            secretName: settings
          <% endif %>
---
# It writes CAs into webhooks, definitions and APIServices that ask for it: its own, and those of other programs.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: cert-manager-cainjector
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: cert-manager-cainjector
rules:
  - apiGroups: [cert-manager.io]
    resources: [certificates]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, list, watch]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations, validatingwebhookconfigurations]
    verbs: [get, list, watch, patch]
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    verbs: [get, list, watch, patch]
  - apiGroups: [apiregistration.k8s.io]
    resources: [apiservices]
    verbs: [get, list, watch, patch]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: cert-manager-cainjector
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: cert-manager-cainjector
subjects:
  - kind: ServiceAccount
    name: cert-manager-cainjector
    namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: cert-manager-cainjector
  namespace: kube-system
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [cert-manager-cainjector-leader-election]
    verbs: [get, update, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: cert-manager-cainjector
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: cert-manager-cainjector
subjects:
  - kind: ServiceAccount
    name: cert-manager-cainjector
    namespace: kube-system
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: cert-manager-cainjector
  namespace: kube-system
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: cert-manager-cainjector
  template:
    metadata:
      labels:
        app.kubernetes.io/name: cert-manager-cainjector
    spec:
      serviceAccountName: cert-manager-cainjector
      priorityClassName: system-cluster-critical
      # With its permissions, a compromised worker could take over the cluster.
      nodeSelector:
        node-role.kubernetes.io/control-plane: ""
      tolerations:
        - key: node-role.kubernetes.io/control-plane
          operator: Exists
          effect: NoSchedule
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        runAsGroup: 65534
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: cainjector
          image: quay.io/jetstack/cert-manager-cainjector:v1.21.3
          resources:
            requests:
              cpu: 10m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
---
# It checks certificates and issuers before they are stored.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: cert-manager-webhook
  namespace: kube-system
---
# It asks the API server who may approve certificates.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: cert-manager-webhook
rules:
  - apiGroups: [authorization.k8s.io]
    resources: [subjectaccessreviews]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: cert-manager-webhook
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: cert-manager-webhook
subjects:
  - kind: ServiceAccount
    name: cert-manager-webhook
    namespace: kube-system
---
# It makes itself a CA, and signs its certificates with it.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: cert-manager-webhook
  namespace: kube-system
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [cert-manager-webhook-ca]
    verbs: [get, list, watch, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: cert-manager-webhook
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: cert-manager-webhook
subjects:
  - kind: ServiceAccount
    name: cert-manager-webhook
    namespace: kube-system
---
apiVersion: v1
kind: Service
metadata:
  name: cert-manager-webhook
  namespace: kube-system
spec:
  selector:
    app.kubernetes.io/name: cert-manager-webhook
  ports:
    - name: https
      port: 443
      targetPort: https
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: cert-manager-webhook
  namespace: kube-system
spec:
  # Without it, certificates can't be created or changed.
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: cert-manager-webhook
  template:
    metadata:
      labels:
        app.kubernetes.io/name: cert-manager-webhook
    spec:
      serviceAccountName: cert-manager-webhook
      priorityClassName: system-cluster-critical
      # With its permissions, a compromised worker could take over the cluster.
      nodeSelector:
        node-role.kubernetes.io/control-plane: ""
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
              app.kubernetes.io/name: cert-manager-webhook
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        runAsGroup: 65534
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: webhook
          image: quay.io/jetstack/cert-manager-webhook:v1.21.3
          args:
            - --dynamic-serving-ca-secret-namespace=kube-system
            - --dynamic-serving-ca-secret-name=cert-manager-webhook-ca
            - --dynamic-serving-dns-names=cert-manager-webhook.kube-system.svc
          ports:
            - name: https
              containerPort: 6443
            - name: health
              containerPort: 6080
          readinessProbe:
            timeoutSeconds: 5
            httpGet:
              path: /healthz
              port: health
          livenessProbe:
            timeoutSeconds: 5
            failureThreshold: 12
            httpGet:
              path: /livez
              port: health
          resources:
            requests:
              cpu: 10m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: cert-manager-webhook
  annotations:
    # cainjector then adds the `caBundle`.
    cert-manager.io/inject-ca-from-secret: kube-system/cert-manager-webhook-ca
webhooks:
  # Records who asked for a certificate.
  - name: webhook.cert-manager.io
    admissionReviewVersions: [v1]
    clientConfig:
      service:
        name: cert-manager-webhook
        namespace: kube-system
        path: /mutate
    rules:
      - apiGroups: [cert-manager.io]
        apiVersions: [v1]
        resources: [certificaterequests]
        operations: [CREATE]
    failurePolicy: Fail
    sideEffects: None
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: cert-manager-webhook
  annotations:
    cert-manager.io/inject-ca-from-secret: kube-system/cert-manager-webhook-ca
webhooks:
  - name: webhook.cert-manager.io
    admissionReviewVersions: [v1]
    clientConfig:
      service:
        name: cert-manager-webhook
        namespace: kube-system
        path: /validate
    rules:
      - apiGroups: [cert-manager.io, acme.cert-manager.io]
        apiVersions: [v1]
        resources: ["*/*"]
        operations: [CREATE, UPDATE]
    failurePolicy: Fail
    sideEffects: None
