<% set has_routes = "gateway" in cluster.components %>
apiVersion: v1
kind: Namespace
metadata:
  name: kube-external-dns
  labels:
    pod-security.kubernetes.io/enforce: restricted
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: external-dns
  namespace: kube-external-dns
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kbootstrap-external-dns
rules:
  - apiGroups: [""]
    resources: [services]
    verbs: [list, watch]
  - apiGroups: [networking.k8s.io]
    resources: [ingresses]
    verbs: [list, watch]
  <% if has_routes %>
  - apiGroups: [gateway.networking.k8s.io]
    resources: [gateways, httproutes]
    verbs: [list, watch]
  # Gateways select the namespaces of their routes by labels.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [list, watch]
  <% endif %>
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: kbootstrap-external-dns
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: kbootstrap-external-dns
subjects:
  - kind: ServiceAccount
    name: external-dns
    namespace: kube-external-dns
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: external-dns
  namespace: kube-external-dns
spec:
  replicas: 1
  # It elects no leader, so an old and a new pod would undo each other's changes.
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: external-dns
  template:
    metadata:
      labels:
        app.kubernetes.io/name: external-dns
      annotations:
        kbootstrap/secret: << secret_digest >>
        prometheus.io/scrape: "true"
    spec:
      serviceAccountName: external-dns
      priorityClassName: system-cluster-critical
      # It reads flags from variables that start with EXTERNAL_DNS_, as those for a Service external-dns would.
      enableServiceLinks: false
      << file("../parts/unprivileged-pod.yaml", 6) >>
      containers:
        <# One process would mix the records of a public and a private zone with the same name, and so their owners. #>
        <% for type in (["public", "private"] if zone_type == "both" else [zone_type]) %>
        <% set port = 7979 + loop.index0 %>
        - name: << "external-dns" if loop.first else "private-zones" >>
          image: registry.k8s.io/external-dns/external-dns:v0.24.0
          args:
            - --source=ingress
            <% if has_routes %>
            - --source=gateway-httproute
            <% endif %>
            - --source=service
            # For other types, it would have to watch all pods and nodes.
            - --service-type-filter=LoadBalancer
            # Most charts still write external-dns.alpha.kubernetes.io.
            - --enable-legacy-annotation-prefix
            - --events
            - --policy=sync
            - << "--min-ttl=" ~ ttl_seconds ~ "s" >>
            - --registry=txt
            - << "--txt-owner-id=" ~ cluster.name >>
            # With the dot, the owner of a zone's own name is recorded inside of that zone.
            - --txt-prefix=_owner-%{record_type}.
            - --txt-wildcard-replacement=_wildcard
            - << "--metrics-address=:" ~ port >>
            <% for zone in zones %>
            - << "--domain-filter=" ~ zone >>
            <% endfor %>
            <% if provider == "route53" %>
            - --provider=aws
            - << "--aws-zone-type=" ~ type >>
            <% else %>
            <% set server_port = server | split(":") | last %>
            - --provider=rfc2136
            - << "--rfc2136-host=" ~ (server[:(server | length) - (server_port | length) - 1] | trim("[]")) >>
            - << "--rfc2136-port=" ~ server_port >>
            <# It takes the first zone that a name ends with, so myexample.com must come before example.com. #>
            <% for zone in zones | map("reverse") | sort(reverse=true) | map("reverse") %>
            - << "--rfc2136-zone=" ~ zone >>
            <% endfor %>
            - << "--rfc2136-tsig-keyname=" ~ (tsig_key | lower) >>
            - << "--rfc2136-tsig-secret-alg=" ~ tsig_algorithm >>
            # Without zone transfers, it would see neither its own records nor those of others.
            - --rfc2136-axfr
            <% endif %>
          env:
            <% if provider == "route53" %>
            - name: AWS_ACCESS_KEY_ID
              valueFrom:
                secretKeyRef:
                  name: settings
                  key: access-key-id-file
            - name: AWS_SECRET_ACCESS_KEY
              valueFrom:
                secretKeyRef:
                  name: settings
                  key: secret-access-key-file
            - name: AWS_REGION
              value: << region >>
            - name: AWS_EC2_METADATA_DISABLED
              value: "true"
            <% if endpoint %>
            - name: AWS_ENDPOINT_URL
              value: << endpoint >>
            <% endif %>
            << file("../parts/proxy.yaml", 12) >>
            <% else %>
            - name: EXTERNAL_DNS_RFC2136_TSIG_SECRET
              valueFrom:
                secretKeyRef:
                  name: settings
                  key: tsig-secret-file
            <% endif %>
          ports:
            - containerPort: << port >>
          readinessProbe:
            timeoutSeconds: 5
            periodSeconds: 5
            httpGet:
              path: /healthz
              port: << port >>
          resources:
            requests:
              cpu: 10m
              memory: 48Mi
            limits:
              memory: 512Mi
          << file("../parts/unprivileged-container.yaml", 10) >>
        <% endfor %>
