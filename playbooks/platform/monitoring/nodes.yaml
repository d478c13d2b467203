# etcd's metrics, the scheduler, the controller manager and node_exporter listen only on the loopback address of their node. Two
# small proxies make them reachable for Prometheus without a port on the node: one in the host's network, one in the pod
# network, and sockets in a folder between them. A NetworkPolicy protects the second one.
<% set ports = {"node": 19100, "etcd": 2381, "scheduler": 10259, "controllers": 10257} %>
apiVersion: v1
kind: ConfigMap
metadata:
  name: relay
  namespace: kube-monitoring
data:
  common.cfg: |
    << file("config/common.cfg", 4) >>
  host.cfg: |
    << file("config/host.cfg", 4) >>
  pod.cfg: |
    << file("config/pod.cfg", 4) >>
<% for name in ["node-exporter", "relay"] %>
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: << name >>
  namespace: kube-monitoring
spec:
  updateStrategy:
    rollingUpdate:
      maxUnavailable: 25%
  selector:
    matchLabels:
      app.kubernetes.io/name: << name >>
  template:
    metadata:
      labels:
        app.kubernetes.io/name: << name >>
      annotations:
        kbootstrap/config: << digest("config/common.cfg", "config/host.cfg", "config/pod.cfg") >>
    spec:
      automountServiceAccountToken: false
      priorityClassName: system-node-critical
      tolerations:
        - operator: Exists
      <% if name == "node-exporter" %>
      hostNetwork: true
      # For the host's list of mounts.
      hostPID: true
      <% endif %>
      securityContext:
        seccompProfile:
          type: RuntimeDefault
      containers:
        <% if name == "node-exporter" %>
        - name: node-exporter
          image: quay.io/prometheus/node-exporter:v1.13.1
          args:
            # Not 9100, because the host may have its own node_exporter.
            - --web.listen-address=127.0.0.1:19100
            - --path.rootfs=/host
            - --path.sysfs=/host/sys
            - --path.udev.data=/host/run/udev/data
            - --collector.textfile.directory=/host/run/kube-metrics
            - --collector.filesystem.mount-points-exclude=^/(dev|proc|run|snap|sys|var/lib/(containerd|docker|kubelet)/.+)($|/)
            - --collector.netdev.device-exclude=^(veth|cali|lxc)
            - --collector.netclass.ignored-devices=^(veth|cali|lxc)
          readinessProbe:
            timeoutSeconds: 5
            periodSeconds: 5
            httpGet:
              host: 127.0.0.1
              port: 19100
          resources:
            requests:
              cpu: 10m
              memory: 24Mi
            limits:
              memory: 256Mi
          << file("../parts/unprivileged-container.yaml", 10) >>
            runAsUser: 65534
            runAsGroup: 65534
          volumeMounts:
            - name: host
              mountPath: /host
              mountPropagation: HostToContainer
              readOnly: true
        <% endif %>
        - name: relay
          image: docker.io/library/haproxy:3.2.21-alpine
          command: [haproxy, -db, -f, /etc/relay/common.cfg, -f, << "/etc/relay/" ~ ("pod" if name == "relay" else "host") ~ ".cfg" >>]
          <% if name == "relay" %>
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
          ports:
            <% for port in ports %>
            - name: << port >>
              containerPort: << ports[port] >>
            <% endfor %>
          <% endif %>
          resources:
            requests:
              cpu: 1m
              memory: 8Mi
            limits:
              memory: 128Mi
          << file("../parts/unprivileged-container.yaml", 10) >>
            # The kubelet creates the folder of the sockets for root.
            runAsUser: 0
          volumeMounts:
            - name: config
              mountPath: /etc/relay
            - name: sockets
              mountPath: /sockets
      volumes:
        - name: config
          configMap:
            name: relay
        - name: sockets
          hostPath:
            path: /run/kube-relay
            type: DirectoryOrCreate
        <% if name == "node-exporter" %>
        - name: host
          hostPath:
            path: /
        <% endif %>
<% endfor %>
