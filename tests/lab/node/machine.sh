#!/bin/bash
# machine.sh ID NODE: runs a container until its last process ends. boot.sh starts it in the node's cgroups and in its own
# mount namespace. It replaces itself with systemd-nspawn.
. "$(dirname "$0")/../lib/common.sh"
. "$LAB_DIR/node/lab.sh"
. "$LAB_DIR/node/identity.sh"
. "$LAB_DIR/node/variants.sh"
use_lab "$1"
NODE=$2 dir=$STATE/node/$2 lower=$(cat "$STATE/root")
disk=$dir/disk root=$dir/root
mkdir -p "$disk" "$root"
# discard: return deleted blocks to this machine. nobarrier: don't pass on flushes, or five nodes with three etcd members on
# one disk would wait for each other. The page cache outlives a node anyway.
mount -o loop,noatime,discard,nobarrier "$dir/disk.img" "$disk"
# A loop device works through its queue in order, and this machine's disk slows all of them down when nodes pull images. With
# the default of 160 MB in the queue, a write of etcd would wait for seconds.
queue=/sys/block/$(basename "$(findmnt -no SOURCE "$disk")")/queue
echo 256 > "$queue/max_sectors_kb"
echo 8 > "$queue/nr_requests"
mkdir -p "$disk"/{upper,work,containerd,docker,kubelet}
mount -t overlay overlay -o "lowerdir=$lower,upperdir=$disk/upper,workdir=$disk/work" "$root"
give_identity "$root" "$disk"
apply_variants "$root" "$disk"
# kubeadm checks the kernel's configuration, and the kernels of distributions don't have it in /proc.
config=/boot/config-$(uname -r)
[ ! -e "$config" ] || install -D -m 644 "$config" "$root$config"
# Keep /tmp on disk, as on a virtual machine.
export SYSTEMD_NSPAWN_TMPFS_TMP=0 SYSTEMD_SECCOMP=0 SYSTEMD_NSPAWN_API_VFS_WRITABLE=1 SYSTEMD_NSPAWN_USE_CGNS=1
# Overlays can't be stacked, so the container runtimes and the kubelet get plain folders on the same disk.
exec systemd-nspawn --quiet --directory="$root" --machine="$ID-$NODE" --hostname="$NODE" --boot --register=no --keep-unit \
  --resolv-conf=off --timezone=off --network-namespace-path="/run/netns/$NETNS-$NODE" --capability=all --bind=/dev/kmsg \
  --bind="$disk/containerd:/var/lib/containerd" --bind="$disk/docker:/var/lib/docker" --bind="$disk/kubelet:/var/lib/kubelet"
