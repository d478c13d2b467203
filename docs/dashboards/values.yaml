# Values for Grafana's Helm chart. See ../dashboards.md.

# Otherwise, the chart makes a random password each time, and kbootstrap refuses it.
admin:
  existingSecret: grafana-admin
  userKey: admin-user
  passwordKey: admin-password
testFramework:
  enabled: false
# Grafana doesn't use the Kubernetes API.
rbac:
  create: false
automountServiceAccountToken: false
service:
  type: ClusterIP
ingress:
  enabled: false
# A volume on a node's disk would keep Grafana down while that node is.
persistence:
  enabled: false
resources:
  requests:
    cpu: 50m
    memory: 256Mi
  limits:
    memory: 1Gi
datasources:
  datasources.yaml:
    apiVersion: 1
    datasources:
      - name: Prometheus
        uid: prometheus
        type: prometheus
        access: proxy
        url: http://prometheus.kube-monitoring.svc:9090
        isDefault: true
        jsonData:
          # The scrape interval. Grafana calculates the window of rates from it.
          timeInterval: 30s
dashboardProviders:
  dashboardproviders.yaml:
    apiVersion: 1
    providers:
      - name: kbootstrap
        folder: Kubernetes
        type: file
        options:
          path: /var/lib/grafana/dashboards/kbootstrap
dashboardsConfigMaps:
  kbootstrap: kbootstrap-dashboards
