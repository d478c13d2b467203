<% if cluster.pools and (storage_class or "local") == "local" %>
# A local volume would keep a node of a pool for good.
requiredDuringSchedulingIgnoredDuringExecution:
  nodeSelectorTerms:
    - matchExpressions:
        - key: kbootstrap/pool
          operator: DoesNotExist
<% endif %>
