apiVersion: v1
kind: ConfigMap
metadata:
  name: collector
  namespace: kube-logs
data:
  collector.yml: |
    << file("config/collector.yml", 4) >>
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: collector
  namespace: kube-logs
spec:
  updateStrategy:
    rollingUpdate:
      maxUnavailable: 25%
  selector:
    matchLabels:
      app.kubernetes.io/name: collector
  template:
    metadata:
      labels:
        app.kubernetes.io/name: collector
      annotations:
        kbootstrap/config: << digest("config/collector.yml") >>
        prometheus.io/scrape: "true"
        prometheus.io/port: "8888"
    spec:
      automountServiceAccountToken: false
      priorityClassName: system-node-critical
      tolerations:
        - operator: Exists
      securityContext:
        # Logs belong to root.
        runAsUser: 0
        runAsGroup: 0
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: collector
          image: docker.io/otel/opentelemetry-collector-k8s:0.160.0
          args:
            - --config=/etc/collector/collector.yml
          env:
            - name: NODE
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: GOMEMLIMIT
              value: 96MiB
            << file("../parts/proxy.yaml", 12) >>
          readinessProbe:
            timeoutSeconds: 5
            periodSeconds: 5
            tcpSocket:
              port: 8888
          resources:
            requests:
              cpu: 20m
              memory: 64Mi
            limits:
              memory: 512Mi
          << file("../parts/unprivileged-container.yaml", 10) >>
              # For the host's journalctl. The image has none.
              add: [SYS_CHROOT]
          volumeMounts:
            - name: config
              mountPath: /etc/collector
            - name: settings
              mountPath: /etc/settings
            - name: state
              mountPath: /state
            - name: pods
              mountPath: /var/log/pods
              readOnly: true
            <% if cluster.docker %>
            # The files in /var/log/pods are links to this folder.
            - name: docker
              mountPath: /var/lib/docker/containers
              readOnly: true
            <% endif %>
            - name: host
              mountPath: /host
              mountPropagation: HostToContainer
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: collector
        - name: settings
          secret:
            secretName: settings
            optional: true
        # How far it has read, and what it hasn't sent yet.
        - name: state
          hostPath:
            path: /var/lib/kube-logs
            type: DirectoryOrCreate
        - name: pods
          hostPath:
            path: /var/log/pods
        <% if cluster.docker %>
        - name: docker
          hostPath:
            path: /var/lib/docker/containers
            type: DirectoryOrCreate
        <% endif %>
        - name: host
          hostPath:
            path: /
