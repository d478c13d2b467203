receivers:
  file_log/pods:
    # Also the files that the kubelet has rotated but not compressed yet, in case the collector was down meanwhile.
    include: [/var/log/pods/*/*/*.log, "/var/log/pods/*/*/*.log.????????-??????"]
    # Its errors would cause more logs.
    exclude: [/var/log/pods/kube-logs_collector-*/*/*]
    include_file_name: false
    include_file_path: true
    start_at: beginning
    poll_interval: 1s
    storage: file_storage
    resource:
      log.source: pod
      k8s.cluster.name: << cluster.name >>
      k8s.node.name: ${env:NODE}
    operators:
      # A longer line is split, so that a batch always fits into the queue.
      - {type: container, max_log_size: 256KiB}
      <% if cluster.docker %>
      # Docker splits lines at 16 KiB, and keeps their ends.
      - type: recombine
        if: attributes.logtag == nil
        combine_field: body
        combine_with: ""
        is_last_entry: body endsWith "\n"
        source_identifier: attributes["log.file.path"]
        max_log_size: 256KiB
      - {type: regex_replace, if: attributes.logtag == nil, field: body, regex: '\r?\n$', replace_with: ""}
      <% endif %>
      - {type: remove, field: 'attributes["log.file.path"]'}
      - {type: remove, field: attributes.logtag, if: attributes.logtag != nil}
  file_log/audit:
    # The API server compresses a file as soon as it has rotated it.
    include: [/host/var/log/kubernetes/audit/*.log, /host/var/log/kubernetes/audit/*.log.gz]
    compression: auto
    exclude_older_than: 1h
    include_file_name: false
    start_at: beginning
    poll_interval: 1s
    storage: file_storage
    resource:
      log.source: audit
      k8s.cluster.name: << cluster.name >>
      k8s.node.name: ${env:NODE}
    operators:
      - type: json_parser
        parse_to: attributes.event
        timestamp: {parse_from: attributes.event.stageTimestamp, layout_type: gotime, layout: "2006-01-02T15:04:05.999999Z07:00"}
      <% for field, source in [
        ("user", "user?.username"), ("verb", "verb"), ("stage", "stage"), ("code", "responseStatus?.code"),
        ("resource", "objectRef?.resource"), ("subresource", "objectRef?.subresource"),
        ("namespace", "objectRef?.namespace"), ("name", "objectRef?.name"),
        ("decision", 'annotations?.["authorization.k8s.io/decision"]'),
        ("grants", 'annotations?.["kbootstrap-administrators/grants"]'),
      ] %>
      - type: add
        if: << "attributes.event?." ~ source ~ " != nil" >>
        field: << 'attributes["audit.' ~ field ~ '"]' >>
        value: << "EXPR(attributes.event?." ~ source ~ ")" >>
      <% endfor %>
      # A client can add addresses in a header. The last one is that of its connection.
      - type: add
        if: attributes.event?.sourceIPs != nil
        field: attributes["audit.ip"]
        value: EXPR(last(attributes.event.sourceIPs))
      - {type: remove, field: attributes.event, if: attributes.event != nil}
  journald:
    root_path: /host
    journalctl_path: /bin/journalctl
    # Otherwise, it skips the rest of the last boot.
    merge: true
    all: true
    convert_message_bytes: true
    storage: file_storage/journal
    resource:
      log.source: journal
      k8s.cluster.name: << cluster.name >>
      k8s.node.name: ${env:NODE}
    operators:
      <% for source, field in [("SYSLOG_IDENTIFIER", "program"), ("_SYSTEMD_UNIT", "unit"), ("_UID", "uid")] %>
      - type: move
        if: << "body." ~ source ~ " != nil" >>
        from: << "body." ~ source >>
        to: << 'attributes["journal.' ~ field ~ '"]' >>
      <% endfor %>
      - type: severity_parser
        if: body.PRIORITY != nil
        parse_from: body.PRIORITY
        overwrite_text: true
        mapping: {fatal: ["0", "1", "2"], error: "3", warn: "4", info: ["5", "6"], debug: "7"}
      - {type: move, if: body.MESSAGE != nil, from: body.MESSAGE, to: body}
exporters:
  otlp_http/store:
    logs_endpoint: http://victoria-logs.kube-logs.svc:9428/insert/opentelemetry/v1/logs
    headers:
      VL-Stream-Fields: log.source,k8s.node.name,k8s.namespace.name,k8s.pod.name,k8s.container.name,journal.unit
    retry_on_failure: &forever
      initial_interval: 1s
      max_elapsed_time: 0
    sending_queue:
      storage: file_storage
      sizer: bytes
      queue_size: << buffer_mib * 1048576 >>
      num_consumers: 1
      # When it's full, the logs wait in their files.
      block_on_overflow: true
  <% if forward %>
  otlp_http/forward:
    logs_endpoint: << forward if forward is endingwith("/v1/logs") else forward ~ "/v1/logs" >>
    <% if forward_token_file %>
    auth:
      authenticator: bearertokenauth
    <% endif %>
    <% if forward_ca_file %>
    tls:
      ca_file: /etc/settings/forward-ca-file
      include_system_ca_certs_pool: true
    <% endif %>
    retry_on_failure: *forever
    # When it's full, this receiver loses logs. Waiting for it would stop the store, too.
    sending_queue:
      storage: file_storage
      sizer: bytes
      queue_size: << buffer_mib * 1048576 >>
      num_consumers: 4
      # Dynatrace documents two limits for a request: 2 MB and 10 MB.
      batch: {sizer: bytes, min_size: 1, max_size: 1900000, flush_timeout: 1s}
  <% endif %>
extensions:
  file_storage:
    directory: /state
    # A file that a power cut has damaged would stop the collector for good.
    fsync: true
    recreate: true
    compaction:
      directory: /state
      on_rebound: true
      cleanup_on_start: true
  # It's written for every line, which would be too many syncs for etcd's disk.
  file_storage/journal:
    directory: /state
    recreate: true
  <% if forward_token_file %>
  # Unlike a fixed header, it notices a new token.
  bearertokenauth:
    scheme: << forward_scheme or ("Api-Token" if "/api/v2/otlp" in forward else "Bearer") >>
    filename: /etc/settings/forward-token-file
    retry_on_failure: {enabled: true, interval: 1s}
    wait_for_token_file: true
  <% endif %>
service:
  extensions: << ["file_storage", "file_storage/journal"] + (["bearertokenauth"] if forward_token_file else []) >>
  pipelines:
    logs:
      receivers: [file_log/pods, file_log/audit, journald]
      exporters: << ["otlp_http/store"] + (["otlp_http/forward"] if forward else []) >>
  telemetry:
    logs:
      disable_stacktrace: true
    metrics:
      readers:
        - pull:
            exporter:
              prometheus: {host: 0.0.0.0, port: 8888, without_type_suffix: true, without_units: true}
