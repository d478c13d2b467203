accessModes: [ReadWriteOnce]
<% if storage_class and storage_class != "local" %>
storageClassName: << storage_class >>
resources:
  requests:
    storage: << disk_gib ~ "Gi" >>
<% else %>
storageClassName: local
# This class ignores the size, and couldn't change it.
resources:
  requests:
    storage: 1Gi
<% endif %>
