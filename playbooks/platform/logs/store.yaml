apiVersion: v1
kind: Namespace
metadata:
  name: kube-logs
  labels:
    # The collector reads the host's files.
    pod-security.kubernetes.io/enforce: privileged
    pod-security.kubernetes.io/audit: privileged
    pod-security.kubernetes.io/warn: privileged
---
# A node that runs short evicts these pods last. Unlike the system's classes, it never takes the place of other pods.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: kbootstrap-logs
value: 900000000
preemptionPolicy: Never
---
# These programs have no login.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: own-pods
  namespace: kube-logs
spec:
  podSelector: {}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector: {}
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: kube-monitoring
          podSelector:
            matchLabels:
              app.kubernetes.io/name: prometheus
        - namespaceSelector:
            matchLabels:
              kbootstrap/reads-logs: "true"
---
apiVersion: v1
kind: Service
metadata:
  name: victoria-logs
  namespace: kube-logs
spec:
  selector:
    app.kubernetes.io/name: victoria-logs
  ports:
    - name: http
      port: 9428
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: victoria-logs
  namespace: kube-logs
spec:
  << file("../parts/volume.yaml", 2) >>
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: victoria-logs
  namespace: kube-logs
spec:
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: victoria-logs
  template:
    metadata:
      labels:
        app.kubernetes.io/name: victoria-logs
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9428"
    spec:
      automountServiceAccountToken: false
      priorityClassName: kbootstrap-logs
      << file("../parts/unprivileged-pod.yaml", 6) >>
          << file("../parts/outside-pools.yaml", 10) >>
      containers:
        - name: victoria-logs
          image: docker.io/victoriametrics/victoria-logs:v1.52.0
          args:
            - -storageDataPath=/data
            - << "-retentionPeriod=" ~ retention >>
            # Merges need the rest.
            - << "-retention.maxDiskSpaceUsageBytes=" ~ disk_gib * 800 ~ "MiB" >>
            # It always keeps two days, however large they are. A flood of logs must not fill the node's disk.
            - << "-storage.minFreeDiskSpaceBytes=" ~ ("256MiB" if storage_class and storage_class != "local" else "4GiB") >>
            - -enableTCP6
          ports:
            - name: http
              containerPort: 9428
          readinessProbe:
            timeoutSeconds: 5
            periodSeconds: 5
            httpGet:
              path: /health
              port: http
          resources:
            requests:
              cpu: 50m
              memory: 128Mi
            limits:
              memory: << memory_mib ~ "Mi" >>
          << file("../parts/unprivileged-container.yaml", 10) >>
          volumeMounts:
            - name: data
              mountPath: /data
      volumes:
        - name: data
          persistentVolumeClaim:
            claimName: victoria-logs
