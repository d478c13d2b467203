# Runs in a probe pod: connects to the address in $0. Retries for 75 s, because kube-proxy on a busy machine needs long
# to learn the server's address.
read -r now _ < /proc/uptime
end=$((${now%.*} + 75))
until said=$(/agnhost connect --timeout=2s "$0" 2>&1); do
  read -r now _ < /proc/uptime
  if [ "${now%.*}" -ge "$end" ]; then
    echo "$0: $said"
    exit 1
  fi
  sleep 1
done
