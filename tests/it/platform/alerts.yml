# For `promtool test rules`. Each case has only the series that it needs, so MonitoringIncomplete is left out.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: a node that stays down after its drain
    interval: 1m
    input_series:
      - {series: 'up{job="kubelet", node="a"}', values: '1x9 0x50'}
      - {series: 'kube_node_spec_unschedulable{job="kube-state-metrics", node="a"}', values: '0x7 1x52'}
    promql_expr_test:
      - {expr: &firing 'count by (alertname) (ALERTS{alertstate="firing", alertname!~"Heartbeat|MonitoringIncomplete"})', eval_time: 30m, exp_samples: []}
      - {expr: *firing, eval_time: 42m, exp_samples: [{labels: '{alertname="NodeDown"}', value: 1}]}
  - name: only the API is down
    interval: 1m
    input_series:
      - {series: 'up{job="kubelet", node="a"}', values: '0x10'}
      - {series: 'up{job="node", node="a"}', values: '1x10'}
      - {series: 'up{job="apiserver", node="a"}', values: '0x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="ControlPlaneDown"}', value: 1}]}
  - name: one member stops, then a second
    interval: 1m
    input_series:
      - {series: 'up{job="etcd", node="a"}', values: '1x20'}
      - {series: 'etcd_server_has_leader{job="etcd", node="a"}', values: '1x9 0x10'}
      - {series: 'up{job="etcd", node="b"}', values: '1x9 0x10'}
      - {series: 'etcd_server_has_leader{job="etcd", node="b"}', values: '1x9 stale'}
      - {series: 'up{job="etcd", node="c"}', values: '0x20'}
      - {series: 'etcd_server_has_leader{job="etcd", node="c"}', values: 'stale'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="EtcdMemberDown"}', value: 1}]}
      - {expr: *firing, eval_time: 15m, exp_samples: [{labels: '{alertname="EtcdMemberDown"}', value: 3}, {labels: '{alertname="EtcdQuorumLost"}', value: 1}]}
  - name: the only member reboots
    interval: 1m
    input_series:
      - {series: 'up{job="etcd", node="a"}', values: '1 1 0x20'}
      - {series: 'etcd_server_has_leader{job="etcd", node="a"}', values: '1 1 stale'}
      - {series: 'kube_node_spec_unschedulable{job="kube-state-metrics", node="a"}', values: '1x22'}
    promql_expr_test:
      - {expr: *firing, eval_time: 15m, exp_samples: []}
  - name: the relay has no image
    interval: 1m
    input_series:
      - {series: 'up{job="etcd", node="a"}', values: '0x10'}
      - {series: 'etcd_server_has_leader{job="etcd", node="a"}', values: 'stale'}
      - {series: 'up{job="node", node="a"}', values: '0x10'}
      - {series: 'up{job="kubelet", node="a"}', values: '1x10'}
      - {series: 'up{job="scheduler", node="a"}', values: '0x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
  - name: etcd is slow and almost full
    interval: 1m
    input_series:
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", node="a", le="0.256"}', values: '0+90x30'}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", node="a", le="0.512"}', values: '0+100x30'}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", node="a", le="+Inf"}', values: '0+100x30'}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd", node="a"}', values: '70x9 81x20'}
      - {series: 'etcd_server_quota_backend_bytes{job="etcd", node="a"}', values: '100x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m, exp_samples: []}
      - {expr: *firing, eval_time: 20m, exp_samples: [{labels: '{alertname="EtcdAlmostFull"}', value: 1}, {labels: '{alertname="EtcdDiskSlow"}', value: 1}]}
  - name: a certificate has 30 days left
    interval: 1m
    input_series:
      - {series: 'kbootstrap_certificate_expiry_timestamp_seconds{job="node", node="a"}', values: '2592600x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - {expr: *firing, eval_time: 20m, exp_samples: [{labels: '{alertname="CertificateExpires"}', value: 1}]}
  - name: one backup is enough
    interval: 1m
    input_series:
      - {series: 'kbootstrap_backup_due_timestamp_seconds{job="node", node="a"}', values: '-90000x40'}
      - {series: 'kbootstrap_backup_due_timestamp_seconds{job="node", node="b"}', values: '-6000x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 20m, exp_samples: []}
      - {expr: *firing, eval_time: 40m, exp_samples: [{labels: '{alertname="BackupOverdue"}', value: 1}]}
  - name: each node must back up its own volumes
    interval: 1m
    input_series:
      - {series: 'kbootstrap_volume_backup_due_timestamp_seconds{job="node", node="a"}', values: '-20400x40'}
      - {series: 'kbootstrap_volume_backup_due_timestamp_seconds{job="node", node="b"}', values: '6000x40'}
      - {series: 'kbootstrap_volume_backup_failed{job="node", node="b"}', values: '0x4 1x10 0x25'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: [{labels: '{alertname="VolumeBackupFailed"}', value: 1}]}
      - {expr: *firing, eval_time: 20m, exp_samples: []}
      - {expr: *firing, eval_time: 40m, exp_samples: [{labels: '{alertname="VolumeBackupOverdue"}', value: 1}]}
  - name: a disk in two places runs out of inodes
    interval: 1m
    input_series:
      - {series: 'node_filesystem_files_free{job="node", node="a", device="d", mountpoint="/"}', values: '15x35 1x5'}
      - {series: 'node_filesystem_files{job="node", node="a", device="d", mountpoint="/"}', values: '100x41'}
      - {series: 'node_filesystem_readonly{job="node", node="a", device="d", mountpoint="/"}', values: '0x41'}
      - {series: 'node_filesystem_files_free{job="node", node="a", device="d", mountpoint="/b"}', values: '15x35 1x5'}
      - {series: 'node_filesystem_files{job="node", node="a", device="d", mountpoint="/b"}', values: '100x41'}
      - {series: 'node_filesystem_readonly{job="node", node="a", device="d", mountpoint="/b"}', values: '0x41'}
    promql_expr_test:
      - {expr: *firing, eval_time: 20m, exp_samples: []}
      - {expr: *firing, eval_time: 35m, exp_samples: [{labels: '{alertname="DiskAlmostFull"}', value: 1}]}
      - {expr: *firing, eval_time: 40m, exp_samples: [{labels: '{alertname="DiskAlmostFull"}', value: 1}, {labels: '{alertname="DiskFull"}', value: 1}]}
  - name: a volume is full, and a local one
    interval: 1m
    input_series:
      - {series: 'kubelet_volume_stats_available_bytes{job="kubelet", namespace="n", persistentvolumeclaim="a"}', values: '5x5'}
      - {series: 'kubelet_volume_stats_capacity_bytes{job="kubelet", namespace="n", persistentvolumeclaim="a"}', values: '100x5'}
      - {series: 'kubelet_volume_stats_available_bytes{job="kubelet", namespace="n", persistentvolumeclaim="b"}', values: '5x5'}
      - {series: 'kubelet_volume_stats_capacity_bytes{job="kubelet", namespace="n", persistentvolumeclaim="b"}', values: '100x5'}
      - {series: 'kube_persistentvolumeclaim_info{job="kube-state-metrics", namespace="n", persistentvolumeclaim="b", storageclass="local"}', values: '1x5'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="VolumeAlmostFull"}', value: 1}]}
  - name: one pod keeps crashing, and one has crashed once
    interval: 1m
    input_series:
      - {series: 'kube_pod_container_status_restarts_total{job="kube-state-metrics", namespace="n", pod="a", container="c"}', values: '0 3x4 5x4 6x4 7x4 8x4'}
      - {series: 'kube_pod_container_status_restarts_total{job="kube-state-metrics", namespace="n", pod="b", container="c"}', values: '0 1x25'}
      - {series: 'kube_pod_info{job="kube-state-metrics", namespace="n", pod="a"}', values: '1x25'}
      - {series: 'kube_pod_status_ready{job="kube-state-metrics", namespace="n", pod="a", condition="true"}', values: '0x25'}
      - {series: 'kube_pod_info{job="kube-state-metrics", namespace="n", pod="b"}', values: '1x25'}
      - {series: 'kube_pod_status_ready{job="kube-state-metrics", namespace="n", pod="b", condition="true"}', values: '0x25'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - {expr: *firing, eval_time: 20m, exp_samples: [{labels: '{alertname="PodCrashLooping"}', value: 1}]}
  - name: pods wait for room and for a volume
    interval: 1m
    input_series:
      - {series: 'kube_pod_status_unschedulable{job="kube-state-metrics", namespace="n", pod="a"}', values: '1x20'}
      - {series: 'kube_pod_init_container_status_waiting_reason{job="kube-state-metrics", namespace="n", pod="b", reason="PodInitializing"}', values: '1x20'}
      - {series: 'kube_pod_status_phase{job="kube-state-metrics", namespace="n", pod="b", phase="Pending"}', values: '1x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: []}
      - {expr: *firing, eval_time: 16m, exp_samples: [{labels: '{alertname="PodNotStarting"}', value: 1}, {labels: '{alertname="PodUnschedulable"}', value: 1}]}
  - name: an application imitates our metrics
    interval: 1m
    input_series:
      - {series: 'kube_pod_status_unschedulable{job="pods", namespace="n", pod="a"}', values: '1x20'}
      - {series: 'kbootstrap_backup_failed{job="pods", node="a"}', values: '1x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 20m, exp_samples: []}
  - name: a receiver of logs is down, and then refuses them
    interval: 1m
    input_series:
      - {series: 'otelcol_exporter_queue_size{namespace="kube-logs", node="a", exporter="e"}', values: '2000000x20 0x40'}
      - {series: 'otelcol_exporter_send_failed_log_records{namespace="kube-logs", node="a", exporter="e"}', values: '_x21 7+7x9 70x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 20m, exp_samples: [{labels: '{alertname="LogsDelayed"}', value: 1}]}
      - {expr: *firing, eval_time: 26m, exp_samples: [{labels: '{alertname="LogsLost"}', value: 1}]}
      - {expr: *firing, eval_time: 60m, exp_samples: []}
