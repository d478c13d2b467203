# Puts firewall rules, a container and files on a node that don't belong to the cluster.
iptables -I INPUT -p tcp --dport 4711 -m comment --comment 'not KUBE-FORWARD' -j ACCEPT
iptables -N MINE
iptables -A FORWARD -j MINE
image=$(ctr -n k8s.io images ls -q | grep pause: | head -n 1)
# Without --local, ctr 2.2 may exit with status 0 before it has written the whole archive.
ctr -n k8s.io images export --local /tmp/pause.tar "$image"
ctr -n mine images import --local /tmp/pause.tar
ctr -n mine run -d "$image" mine
echo mine | tee /etc/cni/net.d/99-mine.conf.off /etc/sysctl.d/50-mine.conf
