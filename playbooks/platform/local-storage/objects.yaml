apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: local
  annotations:
    storageclass.kubernetes.io/is-default-class: << "true" if default else "false" >>
    # Unlike hostPath, these volumes can belong to a pod's fsGroup.
    defaultVolumeType: local
provisioner: rancher.io/local-path
reclaimPolicy: Delete
# The volume is created on the node that the pod is scheduled to.
volumeBindingMode: WaitForFirstConsumer
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: local-storage
  namespace: kube-system
data:
  config.json: |
    {"nodePathMap": [{"node": "DEFAULT_PATH_FOR_NON_LISTED_NODES", "paths": [<< path >>]}]}
  # Creates and deletes the folder of a volume, with these scripts.
  helperPod.yaml: |
    apiVersion: v1
    kind: Pod
    metadata:
      name: local-storage
    spec:
      automountServiceAccountToken: false
      priorityClassName: system-node-critical
      tolerations:
        - operator: Exists
      containers:
        # The provisioner logs the output of the container with this name.
        - name: helper-pod
          image: registry.k8s.io/e2e-test-images/busybox:1.36.1-1
          imagePullPolicy: IfNotPresent
  setup: |
    #!/bin/sh
    mkdir -m 0777 -p "$VOL_DIR"
  teardown: |
    #!/bin/sh
    rm -rf "$VOL_DIR"
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: local-storage
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: local-storage
rules:
  - apiGroups: [""]
    resources: [nodes, persistentvolumeclaims]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get, list, watch, create, update, patch, delete]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
  - apiGroups: [storage.k8s.io]
    resources: [storageclasses]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: local-storage
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: local-storage
subjects:
  - kind: ServiceAccount
    name: local-storage
    namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: local-storage
  namespace: kube-system
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [local-storage]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch, create, delete]
  - apiGroups: [""]
    resources: [pods/log]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: local-storage
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: local-storage
subjects:
  - kind: ServiceAccount
    name: local-storage
    namespace: kube-system
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: local-storage
  namespace: kube-system
spec:
  replicas: 1
  # Two at once would both create the same volume.
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: local-storage
  template:
    metadata:
      labels:
        app.kubernetes.io/name: local-storage
    spec:
      serviceAccountName: local-storage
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
        - name: provisioner
          image: docker.io/rancher/local-path-provisioner:v0.0.37
          command: [local-path-provisioner]
          args:
            - start
            - --namespace=kube-system
            - --service-account-name=local-storage
            - --configmap-name=local-storage
            - --config=/etc/config/config.json
          env:
            # It reads changes of the helper pod from here.
            - name: CONFIG_MOUNT_PATH
              value: /etc/config
          resources:
            requests:
              cpu: 10m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: config
              mountPath: /etc/config
      volumes:
        - name: config
          configMap:
            name: local-storage
<% if cluster.volume_backups %>
---
# Each node finds the volumes to back up with its kubelet's certificate.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: local-storage-backups
rules:
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: local-storage-backups
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: local-storage-backups
subjects:
  - apiGroup: rbac.authorization.k8s.io
    kind: Group
    name: system:nodes
<% endif %>
