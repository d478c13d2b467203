# Starts flanneld with both IPs of the node, which can be in either order.
for ip in "${NODE_IPS%,*}" "${NODE_IPS#*,}"; do
  case $ip in
    *:*) set -- "$@" "--public-ipv6=$ip" ;;
    *) set -- "$@" "--iface=$ip" ;;
  esac
done
exec "$@"
