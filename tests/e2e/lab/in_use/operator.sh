# shellcheck shell=sh
# Installs a stand-in for a database's operator: some seconds after a node is cordoned, it moves the database away.
cat > /usr/local/bin/db-operator << 'SCRIPT'
#!/bin/sh
export KUBECONFIG=/etc/kubernetes/admin.conf
kubectl get nodes --watch --field-selector spec.unschedulable=true -o name | while read -r node; do
  sleep 3
  kubectl delete pods -l app=db --field-selector "spec.nodeName=${node#node/}" --wait=false
done
SCRIPT
chmod 755 /usr/local/bin/db-operator
printf '%s\n' '[Unit]' StartLimitIntervalSec=0 '[Service]' ExecStart=/usr/local/bin/db-operator Restart=always RestartSec=2 \
  '[Install]' WantedBy=multi-user.target > /etc/systemd/system/db-operator.service
systemctl -q enable --now db-operator.service
