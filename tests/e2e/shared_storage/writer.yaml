apiVersion: v1
kind: PersistentVolume
metadata: {name: disk}
spec:
  accessModes: [ReadWriteOnce]
  capacity: {storage: 256Mi}
  iscsi: {targetPortal: "10.77.0.1:3260", iqn: "iqn.2027-01.test.lab:disk", lun: 1, fsType: ext4}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: writer}
spec:
  serviceName: writer
  selector: {matchLabels: {app: writer}}
  template:
    metadata: {labels: {app: writer}}
    spec:
      containers:
        - name: writer
          image: registry.k8s.io/e2e-test-images/busybox:1.36.1-1
          # It counts the lines that are there without a gap, and then adds more.
          command:
            - sh
            - -c
            - |
              touch /data/lines
              n=$(awk '$0 != NR { exit } { n = NR } END { print n + 0 }' /data/lines)
              echo "found $n"
              while n=$((n + 1)) && echo $n >> /data/lines && sync; do echo "synced $n"; sleep 1; done
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 256Mi}}
