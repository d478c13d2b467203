# Prints the IP of each running pod with this label.
for kb_pod in $(crictl pods -q --state ready --namespace "^$kb_namespace\$" --label "$kb_label"); do
  crictl inspectp -o go-template --template '{{.status.network.ip}}' "$kb_pod"
done
