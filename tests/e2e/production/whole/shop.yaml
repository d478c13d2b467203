# What the test adds to the chart in docs/shop: a volume, and a program that uses it and writes a log.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: orders
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 1Gi
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: program
data:
  # busybox's httpd runs it for the path `/`.
  index.cgi: |
    #!/bin/sh
    printf 'Content-Type: text/plain\r\n\r\n'
    case $QUERY_STRING in
      order=*) echo "${QUERY_STRING#*=}" > /data/order && echo "ordered ${QUERY_STRING#*=}" >&2 ;;
      last-order) cat /data/order ;;
      *) echo "$GREETING from $HOSTNAME" ;;
    esac
