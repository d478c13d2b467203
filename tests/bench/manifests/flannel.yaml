# The pod network, over VXLAN.
apiVersion: v1
kind: Namespace
metadata: {name: kube-flannel, labels: {pod-security.kubernetes.io/enforce: privileged}}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: flannel, namespace: kube-flannel}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: flannel}
rules:
- {apiGroups: [""], resources: [pods], verbs: [get]}
- {apiGroups: [""], resources: [nodes], verbs: [get, list, watch]}
- {apiGroups: [""], resources: [nodes/status], verbs: [patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: flannel}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: flannel}
subjects: [{kind: ServiceAccount, name: flannel, namespace: kube-flannel}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: kube-flannel-cfg, namespace: kube-flannel}
data:
  cni-conf.json: |
    {"name":"cbr0","cniVersion":"0.3.1","plugins":[{"type":"flannel","delegate":{"hairpinMode":true,"isDefaultGateway":true}},{"type":"portmap","capabilities":{"portMappings":true}}]}
  net-conf.json: |
    {"Network":"10.244.0.0/16","EnableNFTables":false,"Backend":{"Type":"vxlan"}}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: kube-flannel, namespace: kube-flannel}
spec:
  selector: {matchLabels: {app: flannel}}
  template:
    metadata: {labels: {app: flannel}}
    spec:
      hostNetwork: true
      priorityClassName: system-node-critical
      serviceAccountName: flannel
      tolerations: [{operator: Exists}]
      initContainers:
      - {name: cni-plugin, image: "ghcr.io/flannel-io/flannel-cni-plugin:v1.10.0-flannel1", command: [cp], args: [-f, /flannel, /opt/cni/bin/flannel], volumeMounts: [{name: bin, mountPath: /opt/cni/bin}]}
      - {name: cni-conf, image: "ghcr.io/flannel-io/flannel:v0.28.11", command: [cp], args: [-f, /etc/kube-flannel/cni-conf.json, /etc/cni/net.d/10-flannel.conflist], volumeMounts: [{name: net, mountPath: /etc/cni/net.d}, {name: cfg, mountPath: /etc/kube-flannel}]}
      containers:
      - name: kube-flannel
        image: ghcr.io/flannel-io/flannel:v0.28.11
        command: [/opt/bin/flanneld, --ip-masq, --kube-subnet-mgr]
        env: [{name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}, {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}]
        securityContext: {capabilities: {add: [NET_ADMIN, NET_RAW]}}
        volumeMounts: [{name: run, mountPath: /run/flannel}, {name: cfg, mountPath: /etc/kube-flannel}, {name: xt, mountPath: /run/xtables.lock}]
      volumes: [{name: run, hostPath: {path: /run/flannel, type: DirectoryOrCreate}}, {name: bin, hostPath: {path: /opt/cni/bin}}, {name: net, hostPath: {path: /etc/cni/net.d, type: DirectoryOrCreate}}, {name: cfg, configMap: {name: kube-flannel-cfg}}, {name: xt, hostPath: {path: /run/xtables.lock, type: FileOrCreate}}]
