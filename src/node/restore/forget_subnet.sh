# Removes what has the node's old pod subnet. It may get another one when it joins again, and no pod starts on a bridge
# with the wrong address. The pod network creates all of this again.
rm -f /run/flannel/subnet.env /etc/cni/net.d/10-kuberouter.conflist
for kb_bridge in cni0 kube-bridge; do
  if ip link show "$kb_bridge" > /dev/null 2>&1; then ip link delete "$kb_bridge"; fi
done
