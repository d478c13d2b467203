tests:
  - interval: 1m
    input_series:
      - series: kube_pod_owner{namespace="a", pod="old", owner_kind="ReplicaSet", owner_name="my-web-5d", owner_is_controller="true"}
        values: 1x240 stale
      - series: kube_pod_owner{namespace="a", pod="new", owner_kind="ReplicaSet", owner_name="my-web-7f", owner_is_controller="true"}
        values: _x240 1x120
      - series: container_cpu_usage_seconds_total{job="resources", namespace="a", pod="old", container="main"}
        values: 0+12x240 stale
      - series: container_cpu_usage_seconds_total{job="resources", namespace="a", pod="new", container="main"}
        values: _x240 0+6x120
      - series: container_memory_working_set_bytes{job="resources", namespace="a", pod="old", container="main"}
        values: 100x99 900 100x139 stale
      - series: container_memory_working_set_bytes{job="resources", namespace="a", pod="new", container="main"}
        values: _x240 200x120
      - series: container_memory_working_set_bytes{job="resources", namespace="a", pod="new", container="young"}
        values: _x240 300x120
    promql_expr_test:
      - expr: >-
          @CPU@
        eval_time: 6h
        exp_samples:
          - labels: '{namespace="a", workload="Deployment/my-web", container="main"}'
            value: 200
      - expr: >-
          @MEMORY@
        eval_time: 6h
        exp_samples:
          - labels: '{namespace="a", workload="Deployment/my-web", container="main"}'
            value: 900
