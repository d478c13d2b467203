<% if "monitoring" in cluster.components %>
apiVersion: v1
kind: ConfigMap
metadata:
  name: vmalert
  namespace: kube-logs
data:
  intrusions.yml: |
    << file("config/intrusions.yml", 4) >>
  # Each Alertmanager must get every alert.
  notifiers.yml: |
    dns_sd_configs:
      - names: [<< "alertmanager.kube-monitoring.svc." ~ cluster.dns_domain >>]
        type: << "A" if cluster.loopback == "127.0.0.1" else "AAAA" >>
        port: 9093
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: vmalert
  namespace: kube-logs
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: vmalert
  template:
    metadata:
      labels:
        app.kubernetes.io/name: vmalert
      annotations:
        kbootstrap/config: << digest("config/intrusions.yml") >>
        prometheus.io/scrape: "true"
        prometheus.io/port: "8880"
    spec:
      automountServiceAccountToken: false
      priorityClassName: kbootstrap-logs
      << file("../parts/unprivileged-pod.yaml", 6) >>
      containers:
        - name: vmalert
          image: docker.io/victoriametrics/vmalert:v1.151.0
          args:
            - -rule=/etc/vmalert/intrusions.yml
            - -datasource.url=http://victoria-logs.kube-logs.svc:9428
            - -notifier.config=/etc/vmalert/notifiers.yml
            - << "-external.label=cluster=" ~ cluster.name >>
            # Links in notifications work after `kbootstrap open logs`.
            - -external.url=http://localhost:9428
            - -external.alert.source=select/vmui/#/?query={{ .Expr | queryEscape }}
            - -enableTCP6
          ports:
            - name: http
              containerPort: 8880
          readinessProbe:
            timeoutSeconds: 5
            periodSeconds: 5
            httpGet:
              path: /health
              port: http
          resources:
            requests:
              cpu: 10m
              memory: 24Mi
            limits:
              memory: 256Mi
          << file("../parts/unprivileged-container.yaml", 10) >>
          volumeMounts:
            - name: config
              mountPath: /etc/vmalert
      volumes:
        - name: config
          configMap:
            name: vmalert
---
# The audit log has no content of requests. This policy refuses nothing: it only adds to the log who gets such a role.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: kbootstrap-administrators
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      - apiGroups: [rbac.authorization.k8s.io]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [clusterrolebindings]
  matchConditions:
    # In all namespaces, each of these roles can read every Secret and start any pod.
    - name: powerful
      expression: "!request.dryRun && object.roleRef.name in ['cluster-admin', 'admin', 'edit'] && has(object.subjects)"
  variables:
    - name: added
      expression: object.subjects.filter(s, oldObject == null || !has(oldObject.subjects) || !(s in oldObject.subjects))
  auditAnnotations:
    - key: grants
      valueExpression: >-
        size(variables.added) == 0 ? '' : string(object.roleRef.name) + ' to '
        + variables.added.map(s, string(s.kind) + ' ' + ('namespace' in s ? string(s['namespace']) + '/' : '') + string(s.name)).join(', ')
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: kbootstrap-administrators
spec:
  policyName: kbootstrap-administrators
  validationActions: [Audit]
<% endif %>
