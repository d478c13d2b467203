global:
  scrape_interval: 30s
  scrape_timeout: 20s
  evaluation_interval: 15s
  external_labels:
    cluster: << cluster.name >>
storage:
  tsdb:
    retention:
      time: << retention >>
      # Compaction needs the rest.
      size: << disk_gib * 800 ~ "MB" >>
rule_files: [alerts.yml, /dev/shm/own-rules/*.yml, /dev/shm/own-rules/*.yaml]
alerting:
  alertmanagers:
    - kubernetes_sd_configs: &own-pods
        - role: pod
          namespaces:
            own_namespace: true
          attach_metadata:
            node: true
      relabel_configs:
        - &running
          source_labels: [__meta_kubernetes_pod_phase]
          regex: Running
          action: keep
        - source_labels: [__meta_kubernetes_pod_container_name]
          regex: alertmanager
          action: keep
scrape_configs:
  # Not the endpoints of the Service `kubernetes`: a server that stops leaves those.
  - job_name: apiserver
    scheme: https
    authorization: &token
      credentials_file: /var/run/secrets/kubernetes.io/serviceaccount/token
    tls_config:
      ca_file: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
      server_name: kubernetes
    kubernetes_sd_configs:
      - role: node
    relabel_configs:
      - &on-control-planes
        source_labels: [__meta_kubernetes_node_labelpresent_node_role_kubernetes_io_control_plane]
        regex: "true"
        action: keep
      - source_labels: [__address__]
        regex: (.+):\d+
        replacement: $1:6443
        target_label: __address__
      - &node
        source_labels: [__meta_kubernetes_node_name]
        target_label: node
    metric_relabel_configs:
      # Histograms would be nine tenths of all series. Their sums and counts stay.
      - &no-histograms
        source_labels: [__name__]
        regex: .+_bucket|go_(godebug|gc|cpu|sched|memory)_.+|kubernetes_feature_enabled
        action: drop
  <% for job, path in [("kubelet", "/metrics"), ("resources", "/metrics/resource")] %>
  - job_name: << job >>
    metrics_path: << path >>
    scheme: https
    authorization: *token
    tls_config:
      ca_file: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
    kubernetes_sd_configs:
      - role: node
    relabel_configs: [*node]
    metric_relabel_configs: [*no-histograms]
    # Otherwise, the series of a deleted pod would last for five minutes.
    track_timestamps_staleness: true
  <% endfor %>
  <% for job, port in [("node", "node"), ("etcd", "etcd"), ("scheduler", "scheduler"), ("controller-manager", "controllers")] %>
  - job_name: << job >>
    kubernetes_sd_configs: *own-pods
    <% if port in ["scheduler", "controllers"] %>
    scheme: https
    authorization: *token
    # At each start, it makes itself a new certificate.
    tls_config:
      insecure_skip_verify: true
    metric_relabel_configs: [*no-histograms]
    <% endif %>
    relabel_configs:
      - source_labels: [__meta_kubernetes_pod_label_app_kubernetes_io_name, __meta_kubernetes_pod_container_port_name]
        regex: << "relay;" ~ port >>
        action: keep
      <% if job == "etcd" %>
      - source_labels:
          - __meta_kubernetes_node_labelpresent_node_role_kubernetes_io_control_plane
          - __meta_kubernetes_node_labelpresent_kbootstrap_etcd_witness
        regex: .*true.*
        action: keep
      <% elif job != "node" %>
      - *on-control-planes
      <% endif %>
      - *node
      - source_labels: [node]
        target_label: instance
  <% endfor %>
  # Its metrics name the node, the namespace and the pod that they are about.
  - job_name: kube-state-metrics
    kubernetes_sd_configs: *own-pods
    relabel_configs:
      - *running
      - source_labels: [__meta_kubernetes_pod_container_name]
        regex: kube-state-metrics
        action: keep
      - target_label: instance
        replacement: kube-state-metrics
  - job_name: monitoring
    kubernetes_sd_configs: *own-pods
    relabel_configs:
      - *running
      - source_labels: [__meta_kubernetes_pod_container_name]
        regex: prometheus|alertmanager
        action: keep
      - &namespace
        source_labels: [__meta_kubernetes_namespace]
        target_label: namespace
      - &pod
        source_labels: [__meta_kubernetes_pod_name]
        target_label: pod
      - &pod-node
        source_labels: [__meta_kubernetes_pod_node_name]
        target_label: node
    metric_relabel_configs: [*no-histograms]
  <% for kind, role in [("pod", "pod"), ("service", "endpointslice")] %>
  <% set annotation = "__meta_kubernetes_" ~ kind ~ "_annotation_prometheus_io_" %>
  - job_name: << kind ~ "s" >>
    # One application must not use up Prometheus' memory.
    sample_limit: 50000
    body_size_limit: 50MB
    fallback_scrape_protocol: PrometheusText0.0.4
    kubernetes_sd_configs:
      - role: << role >>
    relabel_configs:
      - source_labels: [<< annotation ~ "scrape" >>]
        regex: "true"
        action: keep
      - *running
      - source_labels: [__meta_kubernetes_pod_container_init]
        regex: "true"
        action: drop
      # MetalLB has the annotation, but wants a login.
      - source_labels: [__meta_kubernetes_namespace]
        regex: metallb-system
        action: drop
      - source_labels: [<< annotation ~ "scheme" >>]
        regex: (https?)
        target_label: __scheme__
      - source_labels: [<< annotation ~ "path" >>]
        regex: (.+)
        target_label: __metrics_path__
      - source_labels: [__meta_kubernetes_pod_ip, << annotation ~ "port" >>]
        regex: ([\d.]+);(\d+)
        replacement: $1:$2
        target_label: __address__
      - source_labels: [__meta_kubernetes_pod_ip, << annotation ~ "port" >>]
        regex: (.*:.*);(\d+)
        replacement: "[$1]:$2"
        target_label: __address__
      - *namespace
      - *pod
      - *pod-node
      <% if kind == "service" %>
      - source_labels: [__meta_kubernetes_service_name]
        target_label: service
      <% endif %>
  <% endfor %>
