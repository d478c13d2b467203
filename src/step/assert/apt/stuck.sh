# Prints the processes that have a lock of apt or dpkg, and started more than $kb_minutes ago. On nodes of a cluster, prints
# nothing.
[ ! -e /etc/kubernetes/kubelet.conf ] || exit 0
for kb_pid in $(lslocks -nru -o PID,PATH | awk '$2 ~ "^/var/lib/(dpkg|apt/lists)/lock" { print $1 }'); do
  ps -o etimes=,comm= -p "$kb_pid" |
    awk -v most="$((kb_minutes * 60))" -v pid="$kb_pid" '$1 > most { print $2 " (PID " pid ")" }'
done
