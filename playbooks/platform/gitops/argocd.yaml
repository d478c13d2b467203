apiVersion: v1
kind: Namespace
metadata:
  name: argocd
  labels:
    pod-security.kubernetes.io/enforce: restricted
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: argocd
  namespace: argocd
automountServiceAccountToken: false
---
# The repository may contain any object, also roles.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: kbootstrap-gitops
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: cluster-admin
subjects:
  - kind: ServiceAccount
    name: argocd
    namespace: argocd
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: only-metrics
  namespace: argocd
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: argocd
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: kube-monitoring
          podSelector:
            matchLabels:
              app.kubernetes.io/name: prometheus
      ports:
        - port: 8082
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: argocd-cm
  namespace: argocd
  labels:
    # Argo CD sees only ConfigMaps with this label.
    app.kubernetes.io/part-of: argocd
data:
  # `plan` and `up --prune` know Argo CD's objects by this annotation.
  application.resourceTrackingMethod: annotation
---
# It has no `server.secretkey`: only the API server signs logins with that, and a key that everybody knows is worse than none.
apiVersion: v1
kind: Secret
metadata:
  name: argocd-secret
  namespace: argocd
  labels:
    app.kubernetes.io/part-of: argocd
---
# Whoever controls the cache or the repo server decides what the controller applies. So they share a pod on a control plane,
# and listen only on its loopback address.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: argocd
  namespace: argocd
spec:
  replicas: 1
  # The controller has no leader election.
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: argocd
  template:
    metadata:
      labels:
        app.kubernetes.io/name: argocd
      annotations:
        kubectl.kubernetes.io/default-container: controller
        prometheus.io/scrape: "true"
        prometheus.io/port: "8082"
    spec:
      serviceAccountName: argocd
      automountServiceAccountToken: false
      enableServiceLinks: false
      nodeSelector:
        node-role.kubernetes.io/control-plane: ""
      tolerations:
        - key: node-role.kubernetes.io/control-plane
          operator: Exists
          effect: NoSchedule
        - key: node.kubernetes.io/unreachable
          operator: Exists
          effect: NoExecute
          tolerationSeconds: 60
      securityContext:
        runAsNonRoot: true
        # ssh needs a user that is in the image's /etc/passwd.
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        seccompProfile:
          type: RuntimeDefault
      # As sidecars, they start before the controller and stop after it.
      initContainers:
        - name: cache
          image: docker.io/valkey/valkey:9.1.3-alpine
          restartPolicy: Always
          command: [valkey-server]
          args: [--bind, 127.0.0.1, --save, "", --maxmemory, 192mb, --maxmemory-policy, allkeys-lru]
          startupProbe:
            timeoutSeconds: 5
            periodSeconds: 2
            failureThreshold: 60
            exec:
              command: [valkey-cli, ping]
          resources:
            requests:
              cpu: 10m
              memory: 16Mi
            limits:
              memory: 256Mi
          << file("../parts/unprivileged-container.yaml", 10) >>
        - name: repo-server
          image: quay.io/argoproj/argocd:v3.6.7
          restartPolicy: Always
          args:
            - /usr/local/bin/argocd-repo-server
            - --address=127.0.0.1
            - --redis=127.0.0.1:6379
            - --revision-cache-expiration=30s
            - --parallelismlimit=2
            - --loglevel=warn
          env:
            # It has no keys to verify commits with.
            - name: ARGOCD_GPG_ENABLED
              value: "false"
            << file("../parts/proxy.yaml", 12) >>
          startupProbe:
            timeoutSeconds: 5
            periodSeconds: 2
            failureThreshold: 90
            httpGet:
              path: /healthz
              port: 8084
          livenessProbe:
            timeoutSeconds: 10
            periodSeconds: 30
            failureThreshold: 5
            httpGet:
              path: /healthz?full=true
              port: 8084
          resources:
            requests:
              cpu: 10m
              memory: 64Mi
            limits:
              memory: << memory_mib ~ "Mi" >>
          << file("../parts/unprivileged-container.yaml", 10) >>
          volumeMounts:
            - name: clones
              mountPath: /tmp
            <% if known_hosts_file %>
            - name: known-hosts
              mountPath: /app/config/ssh
            <% endif %>
            <% if ca_file %>
            - name: ca
              mountPath: /app/config/tls
            <% endif %>
      containers:
        - name: controller
          image: quay.io/argoproj/argocd:v3.6.7
          args:
            - /usr/local/bin/argocd-application-controller
            - --repo-server=127.0.0.1:8081
            - --redis=127.0.0.1:6379
            - --app-resync=60
            - --app-resync-jitter=0
            # By default, it hides for three minutes that it can't read the repository.
            - --repo-error-grace-period-seconds=0
            - --self-heal-backoff-cap-seconds=30
            # A sync that waits for a hook would block all later commits.
            - --sync-timeout=1800
            # Without the web UI, this is the only place that names an unhealthy object.
            - --persist-resource-health
            - --loglevel=warn
          env:
            - name: ARGOCD_CONTROLLER_REPLICAS
              value: "1"
            - name: HOME
              value: /tmp
            - name: KUBECACHEDIR
              value: /tmp/kubecache
          ports:
            - name: metrics
              containerPort: 8082
          readinessProbe:
            timeoutSeconds: 5
            periodSeconds: 5
            httpGet:
              path: /healthz
              port: metrics
          resources:
            requests:
              cpu: 50m
              memory: 192Mi
            limits:
              memory: << memory_mib ~ "Mi" >>
          << file("../parts/unprivileged-container.yaml", 10) >>
          volumeMounts:
            - name: token
              mountPath: /var/run/secrets/kubernetes.io/serviceaccount
              readOnly: true
            - name: tmp
              mountPath: /tmp
            # It writes manifests and credentials here, and the pod's own /dev/shm is shared with the repo server.
            - name: shm
              mountPath: /dev/shm
      volumes:
        # Only for the controller: the repo server runs Helm and Kustomize on other people's files.
        - name: token
          projected:
            sources:
              - serviceAccountToken:
                  path: token
              - configMap:
                  name: kube-root-ca.crt
                  items:
                    - { key: ca.crt, path: ca.crt }
              - downwardAPI:
                  items:
                    - path: namespace
                      fieldRef:
                        fieldPath: metadata.namespace
        # In memory, because an emptyDir on disk would block drains.
        - name: tmp
          emptyDir:
            medium: Memory
        - name: shm
          emptyDir:
            medium: Memory
        - name: clones
          emptyDir:
            medium: Memory
            sizeLimit: << (memory_mib // 2) ~ "Mi" >>
        <% if known_hosts_file %>
        - name: known-hosts
          secret:
            secretName: settings
            items:
              - { key: known-hosts-file, path: ssh_known_hosts }
        <% endif %>
        <% if ca_file %>
        # Argo CD looks for a file with the name of the server.
        - name: ca
          secret:
            secretName: settings
            items:
              - key: ca-file
                path: << repository | replace("https://", "") | replace(":", "/") | split("/") | first >>
        <% endif %>
