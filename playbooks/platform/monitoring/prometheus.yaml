apiVersion: v1
kind: ServiceAccount
metadata:
  name: prometheus
  namespace: kube-monitoring
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kbootstrap-prometheus
rules:
  - apiGroups: [""]
    resources: [nodes, pods, services]
    verbs: [get, list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [nodes/metrics]
    verbs: [get]
  - nonResourceURLs: [/metrics]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: kbootstrap-prometheus
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: kbootstrap-prometheus
subjects:
  - kind: ServiceAccount
    name: prometheus
    namespace: kube-monitoring
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: prometheus
  namespace: kube-monitoring
data:
  prometheus.yml: |
    << file("config/prometheus.yml", 4) >>
  alerts.yml: |
    << file("config/alerts.yml", 4) >>
---
apiVersion: v1
kind: Service
metadata:
  name: prometheus
  namespace: kube-monitoring
spec:
  selector:
    app.kubernetes.io/name: prometheus
  # The two have slightly different samples, so graphs would jump.
  sessionAffinity: ClientIP
  ports:
    - name: http
      port: 9090
<% for copy in (["a", "b"] if cluster.open_nodes > 1 else ["a"]) %>
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: << "prometheus-" ~ copy >>
  namespace: kube-monitoring
spec:
  << file("../parts/volume.yaml", 2) >>
---
# Not a StatefulSet, whose claims can't grow, and whose pods stay on dead nodes. No PodDisruptionBudget: monitoring must not block
# the drain of a node.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: << "prometheus-" ~ copy >>
  namespace: kube-monitoring
spec:
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: prometheus
      app.kubernetes.io/instance: << copy >>
  template:
    metadata:
      labels:
        app.kubernetes.io/name: prometheus
        app.kubernetes.io/instance: << copy >>
      annotations:
        kbootstrap/config: << digest("config/prometheus.yml", "config/alerts.yml") >>
    spec:
      serviceAccountName: prometheus
      priorityClassName: kbootstrap-monitoring
      << file("../parts/unprivileged-pod.yaml", 6) >>
          << file("../parts/outside-pools.yaml", 10) >>
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: prometheus
      containers:
        - name: prometheus
          image: quay.io/prometheus/prometheus:v3.13.5
          # An invalid rule keeps Prometheus from starting, but is harmless later. So the user's rules appear after the start.
          command:
            - sh
            - -c
            - |
              rm -f /dev/shm/own-rules
              (
                until wget -q -O /dev/null http://127.0.0.1:9090/-/ready 2> /dev/null; do sleep 5; done
                ln -s /etc/own-rules /dev/shm/own-rules
              ) &
              exec /bin/prometheus "$@"
            - prometheus
          args:
            - --config.file=/etc/prometheus/prometheus.yml
            - --config.auto-reload
            - --storage.tsdb.path=/prometheus
            # Links in notifications work after `kbootstrap open metrics`.
            - --web.external-url=http://localhost:9090
          ports:
            - name: http
              containerPort: 9090
          readinessProbe:
            timeoutSeconds: 5
            periodSeconds: 5
            httpGet:
              path: /-/ready
              port: http
          resources:
            requests:
              cpu: 50m
              memory: 256Mi
            limits:
              memory: << memory_mib ~ "Mi" >>
          << file("../parts/unprivileged-container.yaml", 10) >>
          volumeMounts:
            - name: config
              mountPath: /etc/prometheus
            - name: own-rules
              mountPath: /etc/own-rules
            - name: data
              mountPath: /prometheus
      volumes:
        - name: config
          configMap:
            name: prometheus
        - name: own-rules
          configMap:
            name: own-rules
            optional: true
        - name: data
          persistentVolumeClaim:
            claimName: << "prometheus-" ~ copy >>
<% endfor %>
