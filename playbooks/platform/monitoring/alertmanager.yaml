apiVersion: v1
kind: ConfigMap
metadata:
  name: alertmanager
  namespace: kube-monitoring
data:
  alertmanager.yml: |
    << file("config/alertmanager.yml", 4) >>
---
# The pods find each other here, and share silences and what they have sent.
apiVersion: v1
kind: Service
metadata:
  name: alertmanager
  namespace: kube-monitoring
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: alertmanager
  ports:
    - name: http
      port: 9093
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: alertmanager
  namespace: kube-monitoring
spec:
  replicas: 2
  # A new pod gets the silences from an old one.
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: alertmanager
  template:
    metadata:
      labels:
        app.kubernetes.io/name: alertmanager
      annotations:
        kbootstrap/config: << digest("config/alertmanager.yml") >>
    spec:
      automountServiceAccountToken: false
      priorityClassName: kbootstrap-monitoring
      << file("../parts/unprivileged-pod.yaml", 6) >>
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: alertmanager
      containers:
        - name: alertmanager
          image: quay.io/prometheus/alertmanager:v0.35.0
          args:
            - --config.file=/etc/alertmanager/alertmanager.yml
            # Pods with an emptyDir would block drains.
            - --storage.path=/dev/shm
            - --cluster.listen-address=[$(POD_IP)]:9094
            - --cluster.peer=alertmanager.kube-monitoring.svc:9094
            - --cluster.label=kube-monitoring
            - --cluster.reconnect-timeout=5m
            # Until it has found the other one and got all alerts, it would repeat notifications, or call alerts resolved.
            - --dispatch.start-delay=70s
            - --web.external-url=http://localhost:9093
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            << file("../parts/proxy.yaml", 12) >>
          ports:
            - name: http
              containerPort: 9093
          readinessProbe:
            timeoutSeconds: 5
            periodSeconds: 5
            httpGet:
              path: /-/ready
              port: http
          resources:
            requests:
              cpu: 10m
              memory: 32Mi
            limits:
              memory: 512Mi
          << file("../parts/unprivileged-container.yaml", 10) >>
          volumeMounts:
            - name: config
              mountPath: /etc/alertmanager
            - name: settings
              mountPath: /etc/settings
      volumes:
        - name: config
          configMap:
            name: alertmanager
        - name: settings
          secret:
            secretName: settings
            optional: true
