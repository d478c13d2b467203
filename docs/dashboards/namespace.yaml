apiVersion: v1
kind: Namespace
metadata:
  name: grafana
  labels:
    # Prometheus admits the pods of namespaces with this label.
    kbootstrap/reads-metrics: "true"
