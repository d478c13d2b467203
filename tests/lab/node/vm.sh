#!/bin/bash
# vm.sh ID NODE: runs a VM until it's off. boot.sh starts it in the node's cgroups and in its own mount namespace. It replaces
# itself with QEMU, whose output is the VM's console.
. "$(dirname "$0")/../lib/common.sh"
. "$LAB_DIR/node/lab.sh"
. "$LAB_DIR/node/identity.sh"
. "$LAB_DIR/node/variants.sh"
use_lab "$1"
NODE=$2 dir=$STATE/node/$2
root=$dir/root
mkdir -p "$root"
mount -o loop "$dir/disk.img" "$root"
mkdir -p "$root"/{.lab,etc/systemd/network}
give_identity "$root" "$root/.lab"
apply_variants "$root" "$root/.lab"
address=$(node_address "$NODE")/24 gateway=10.77.$(node_field "$NODE" 5).1
if [ -d "$root/etc/netplan" ]; then
  (umask 077; cat > "$root/etc/netplan/50-cloud-init.yaml") << N
network:
  version: 2
  ethernets:
    eth0:
      addresses: [$address]
      routes: [{to: default, via: $gateway}]
      nameservers: {addresses: [10.77.0.1]}
      accept-ra: false
N
else
  cat > "$root/etc/systemd/network/eth0.network" << N
[Match]
Name=eth0

[Network]
Address=$address
Gateway=$gateway
IPv6AcceptRA=no
N
fi
# QEMU starts the kernel itself, so the disk needs no boot loader.
cp "$root"/boot/vmlinuz-* "$dir/vmlinuz"
cp "$root"/boot/initrd.img-* "$dir/initrd.img"
umount "$root"
disk_wait_free "$NODE"

# Emulated CPUs spend much of their time waiting for each other, but kubeadm wants two on a control plane.
case $NODE in cp*) cpus=2 ;; *) cpus=1 ;; esac
qemu=(
  qemu-system-x86_64 -name "$ID-$NODE" -nodefaults -display none -serial stdio
  # QEMU emulates newer instructions more slowly than the code that they replace: `rep movsb` copies one byte at a time.
  -machine q35 -accel "tcg,thread=multi,tb-size=1024" -cpu Nehalem -smp "$cpus" -m 2048
  -kernel "$dir/vmlinuz" -initrd "$dir/initrd.img"
  -append "root=/dev/vda rw console=ttyS0 net.ifnames=0 $(grep -v '^#' "$LAB_DIR/node/vm-kernel-options" | xargs)"
  # unsafe: flushes end in this machine's page cache, which outlives QEMU. What the VM hasn't flushed is lost with it.
  -drive "file=$dir/disk.img,format=raw,if=virtio,cache=unsafe"
  -netdev "tap,id=network,ifname=$ID-$NODE,script=no,downscript=no"
  -device "virtio-net-pci,netdev=network,mac=$(node_mac "$NODE")"
)
# For errors of QEMU.
echo "${qemu[*]@Q}"
exec ip netns exec "$NETNS" "${qemu[@]}"
