<% set runbook = (runbooks or docs ~ "/alerts.md") ~ "#" %>
# Each expression names its job, because an application can publish metrics with any name.
groups:
  - name: cluster
    rules:
      - alert: Heartbeat
        expr: vector(1)
        labels: {severity: none}
        annotations:
          summary: Alerts work.
          runbook_url: << runbook ~ "heartbeat" >>

      # The first half hour of a drain, as in upgrades and reboots. kube-state-metrics is away while its own node is drained.
      - record: node:maintenance
        expr: |
          max by (node) (max_over_time(kube_node_spec_unschedulable{job="kube-state-metrics"}[2m])) == 1
          unless max by (node) (min_over_time(kube_node_spec_unschedulable{job="kube-state-metrics"}[30m])
            and max_over_time(kube_node_spec_unschedulable{job="kube-state-metrics"}[10m] offset 30m)) == 1

      # Then nothing is known about etcd, the scheduler and the controller manager there.
      - record: node:relay_broken
        expr: max by (node) (up{job="node"}) == 0 and on (node) up{job="kubelet"} == 1

      # Without the API, kubelets can't check Prometheus' token.
      - alert: NodeDown
        expr: |
          ((max by (node) (up{job=~"kubelet|resources"}) == 0
              unless on (node) (up{job="node"} == 1 and on () max(up{job="apiserver"}) == 0))
            or min by (node) (kube_node_status_condition{job="kube-state-metrics", condition="Ready", status="true"}) == 0)
          unless on (node) node:maintenance
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} isn't ready, or its kubelet doesn't answer."
          runbook_url: << runbook ~ "nodedown" >>

      - alert: NodeUnderPressure
        expr: |
          max by (node, condition) (kube_node_status_condition{job="kube-state-metrics", condition=~".+Pressure", status="true"}) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} has {{ $labels.condition }}, and evicts pods."
          runbook_url: << runbook ~ "nodeunderpressure" >>

      - alert: ControlPlaneDown
        expr: |
          (min by (node, job) (up{job="apiserver"}) == 0
            or (min by (node, job) (up{job=~"scheduler|controller-manager"}) == 0 unless on (node) node:relay_broken))
          unless on (node) node:maintenance
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.job }} on {{ $labels.node }} doesn't answer."
          runbook_url: << runbook ~ "controlplanedown" >>

      - alert: EtcdMemberDown
        expr: |
          (min by (node) (up{job="etcd"}) == 0 or min by (node) (etcd_server_has_leader{job="etcd"}) == 0)
          unless on (node) node:maintenance unless on (node) node:relay_broken
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The etcd member on {{ $labels.node }} doesn't answer, or has no leader."
          runbook_url: << runbook ~ "etcdmemberdown" >>

      # A single member is down whenever its machine reboots.
      - alert: EtcdQuorumLost
        expr: |
          (count(etcd_server_has_leader{job="etcd"} == 1) or vector(0)) <= count(up{job="etcd"}) / 2
          unless on () (up{job="etcd"} and on (node) node:maintenance and on () count(up{job="etcd"}) == 1)
          unless on () (up{job="etcd"} and on (node) node:relay_broken)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: etcd has no quorum, so nothing in the cluster can change.
          runbook_url: << runbook ~ "etcdquorumlost" >>

      - alert: EtcdDiskSlow
        expr: |
          histogram_quantile(0.99, sum by (node, le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd"}[5m]))) > 0.25
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "etcd on {{ $labels.node }} waits up to {{ $value | humanizeDuration }} for its disk."
          runbook_url: << runbook ~ "etcddiskslow" >>

      - alert: EtcdAlmostFull
        expr: max by (node) (etcd_mvcc_db_total_size_in_bytes{job="etcd"} / etcd_server_quota_backend_bytes{job="etcd"}) > 0.8
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "etcd on {{ $labels.node }} uses {{ $value | humanizePercentage }} of its quota."
          runbook_url: << runbook ~ "etcdalmostfull" >>

      - alert: CertificateExpires
        expr: min by (node) (kbootstrap_certificate_expiry_timestamp_seconds{job="node"}) - time() < 30 * 86400
        for: 5m
        labels: {severity: '{{ if lt $value 604800.0 }}critical{{ else }}warning{{ end }}'}
        annotations:
          summary: >-
            A certificate on {{ $labels.node }}
            {{ if lt $value 0.0 }}has expired{{ else }}expires in {{ $value | humanizeDuration }}{{ end }}.
          runbook_url: << runbook ~ "certificateexpires" >>

      - alert: BackupFailed
        expr: max by (node) (kbootstrap_backup_failed{job="node"}) == 1 unless on (node) node:maintenance
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The last backup on {{ $labels.node }} failed, or wasn't uploaded."
          runbook_url: << runbook ~ "backupfailed" >>

      # Timers start up to 15 minutes late, and a failed backup is repeated every half hour.
      - alert: BackupOverdue
        expr: time() - max(kbootstrap_backup_due_timestamp_seconds{job="node"}) > 2 * 3600
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "No control plane has the backup that was due {{ $value | humanizeDuration }} ago."
          runbook_url: << runbook ~ "backupoverdue" >>

      - alert: VolumeBackupFailed
        expr: max by (node) (kbootstrap_volume_backup_failed{job="node"}) == 1 unless on (node) node:maintenance
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The last backup of a volume on {{ $labels.node }} failed."
          runbook_url: << runbook ~ "volumebackupfailed" >>

      - alert: VolumeBackupOverdue
        expr: time() - max by (node) (kbootstrap_volume_backup_due_timestamp_seconds{job="node"}) > 6 * 3600
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} hasn't finished the backup of its volumes that was due {{ $value | humanizeDuration }} ago."
          runbook_url: << runbook ~ "volumebackupoverdue" >>

      # The share of space or of inodes, whichever is less. A device can be mounted in many places.
      - record: node_device:filesystem_free:ratio
        expr: |
          min by (node, device) (
            (label_replace(node_filesystem_avail_bytes{job="node"} / node_filesystem_size_bytes{job="node"}, "of", "space", "", "")
              or node_filesystem_files_free{job="node"} / (node_filesystem_files{job="node"} > 0))
            and ignoring (of) node_filesystem_readonly{job="node", fstype!~"tmpfs|ramfs"} == 0
          )

      # The kubelet begins to evict pods below 15 %.
      - alert: DiskAlmostFull
        expr: node_device:filesystem_free:ratio < 0.18
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: &disk >-
            {{ with printf `node_filesystem_size_bytes{job="node", node=%q, device=%q}` $labels.node $labels.device | query }}
            {{- . | sortByLabel "mountpoint" | first | label "mountpoint" }} ({{ $labels.device }}){{ else }}{{ $labels.device }}{{ end }}
            on {{ $labels.node }} has {{ $value | humanizePercentage }} left.
          runbook_url: << runbook ~ "diskalmostfull" >>

      - alert: DiskFull
        expr: node_device:filesystem_free:ratio < 0.05
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: *disk
          runbook_url: << runbook ~ "diskfull" >>

      # Volumes of the class `local` share the disk of their node, which has its own alerts.
      - alert: VolumeAlmostFull
        expr: |
          min by (namespace, persistentvolumeclaim) (
            label_replace(kubelet_volume_stats_available_bytes{job="kubelet"} / kubelet_volume_stats_capacity_bytes{job="kubelet"}, "of", "space", "", "")
            or kubelet_volume_stats_inodes_free{job="kubelet"} / (kubelet_volume_stats_inodes{job="kubelet"} > 0)
          ) < 0.1
          unless on (namespace, persistentvolumeclaim) (
            kube_persistentvolumeclaim_info{job="kube-state-metrics", storageclass="local"}
            or kube_persistentvolumeclaim_access_mode{job="kube-state-metrics", access_mode="ReadOnlyMany"}
          )
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The volume {{ $labels.namespace }}/{{ $labels.persistentvolumeclaim }} has {{ $value | humanizePercentage }} left."
          runbook_url: << runbook ~ "volumealmostfull" >>

      # Restarts, because a container that crashes after a minute rarely has the reason CrashLoopBackOff.
      - alert: PodCrashLooping
        expr: |
          max by (namespace, pod, container) (
            increase({__name__="kube_pod_container_status_restarts_total", job="kube-state-metrics"}[10m])
            or increase({__name__="kube_pod_init_container_status_restarts_total", job="kube-state-metrics"}[10m])
          ) > 0
          and on (namespace, pod) kube_pod_info{job="kube-state-metrics"}
          and on (namespace, pod) min_over_time(kube_pod_status_ready{job="kube-state-metrics", condition="true"}[6m]) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.container }} in {{ $labels.namespace }}/{{ $labels.pod }} keeps crashing."
          runbook_url: << runbook ~ "podcrashlooping" >>

      - alert: PodNotStarting
        expr: |
          max by (namespace, pod) (kube_pod_container_status_waiting_reason{job="kube-state-metrics", reason!~"CrashLoopBackOff|PodInitializing"}
            or kube_pod_init_container_status_waiting_reason{job="kube-state-metrics", reason!~"CrashLoopBackOff|PodInitializing"}
            or (kube_pod_init_container_status_waiting_reason{job="kube-state-metrics", reason="PodInitializing"}
              unless on (namespace, pod) (kube_pod_init_container_status_running{job="kube-state-metrics"} == 1
                or kube_pod_init_container_status_restarts_total{job="kube-state-metrics"} > 0))) == 1
          and on (namespace, pod) kube_pod_status_phase{job="kube-state-metrics", phase=~"Pending|Running"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.namespace }}/{{ $labels.pod }} waits for an image, a volume or its configuration."
          runbook_url: << runbook ~ "podnotstarting" >>

      - alert: PodUnschedulable
        expr: max by (namespace, pod) (kube_pod_status_unschedulable{job="kube-state-metrics"}) == 1 unless on () node:maintenance
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "No node has room for {{ $labels.namespace }}/{{ $labels.pod }}."
          runbook_url: << runbook ~ "podunschedulable" >>

      - alert: TargetDown
        expr: min by (namespace, pod, node) (up{job=~"monitoring|pods|services"}) == 0 unless on (node) node:maintenance
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus can't read the metrics of {{ $labels.namespace }}/{{ $labels.pod }}."
          runbook_url: << runbook ~ "targetdown" >>

      - alert: MonitoringIncomplete
        expr: |
          (label_replace(group by (node) (up{job="kubelet"}) unless (time() - max by (node) (kbootstrap_metrics_timestamp_seconds{job="node"}) < 600),
              "what", "disks, certificates and backups on $1", "node", "(.*)")
            or label_replace(absent(up{job="kubelet"}), "what", "nodes", "", "")
            or label_replace(absent(kube_node_info{job="kube-state-metrics"}), "what", "pods", "", ""))
          unless on (node) node:maintenance
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "There are no metrics of {{ $labels.what }}, so their alerts can't fire."
          runbook_url: << runbook ~ "monitoringincomplete" >>

      - alert: RulesInvalid
        expr: |
          min(prometheus_config_last_reload_successful{job="monitoring"}) == 0
          or sum(rate(prometheus_rule_evaluation_failures_total{job="monitoring"}[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Prometheus can't load or evaluate some rules.
          runbook_url: << runbook ~ "rulesinvalid" >>

      - alert: AlertsNotDelivered
        expr: sum by (integration) (rate(alertmanager_notification_requests_failed_total{job="monitoring"}[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Alertmanager can't send notifications by {{ $labels.integration }}."
          runbook_url: << runbook ~ "alertsnotdelivered" >>
<% if "logs" in cluster.components %>

      - alert: LogsDelayed
        expr: |
          min by (node, exporter) (min_over_time(otelcol_exporter_queue_size{namespace="kube-logs"}[5m])) > 1e6
          unless on () node:maintenance
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Logs of {{ $labels.node }} wait for {{ $labels.exporter }}."
          runbook_url: << runbook ~ "logsdelayed" >>

      - alert: LogStoreFull
        expr: max(vl_storage_is_read_only{namespace="kube-logs"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: VictoriaLogs has no space for new logs.
          runbook_url: << runbook ~ "logstorefull" >>

      - alert: IntrusionAlertsBroken
        expr: |
          sum(rate(vmalert_execution_errors_total{namespace="kube-logs"}[5m])) > 0 unless on () node:maintenance
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: vmalert can't search the logs, or can't send its alerts.
          runbook_url: << runbook ~ "intrusionalertsbroken" >>

      - alert: LogsLost
        expr: |
          sum by (node, exporter) (
            otelcol_exporter_send_failed_log_records{namespace="kube-logs"} unless delta(otelcol_exporter_send_failed_log_records{namespace="kube-logs"}[15m]) == 0
          ) > 0
          or sum by (node, exporter) (
            otelcol_exporter_enqueue_failed_log_records{namespace="kube-logs"} unless delta(otelcol_exporter_enqueue_failed_log_records{namespace="kube-logs"}[15m]) == 0
          ) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Logs of {{ $labels.node }} for {{ $labels.exporter }} are dropped."
          runbook_url: << runbook ~ "logslost" >>
<% endif %>
