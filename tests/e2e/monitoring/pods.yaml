# Publishes a metric, and writes a line that only it has.
apiVersion: v1
kind: Pod
metadata:
  name: shop
  annotations:
    prometheus.io/scrape: "true"
    prometheus.io/port: "8080"
spec:
  terminationGracePeriodSeconds: 0
  containers:
    - name: web
      image: registry.k8s.io/e2e-test-images/busybox:1.36.1-1
      command: [sh, -c, "echo shop_orders_total 7 > /tmp/metrics; echo hello from mallory; exec httpd -f -p 8080 -h /tmp"]
