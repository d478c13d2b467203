#!/bin/bash
# readme.sh LAB DISK KBOOTSTRAP: runs the commands of vagrant/README.md in the network of a lab, with its own libvirt. LAB is the
# lab's folder. The box is made from the disk of a VM of the lab. Needs its own mount namespace.
set -euo pipefail
lab=$1 disk=$2 kbootstrap=$3 folder=$1/vagrant
checkout=$(cd "$(dirname "$0")/../../.." && pwd)
mkdir "$folder"
cp -r "$checkout/vagrant" "$folder/project"

# The paths of libvirt are fixed. These mounts hide those of this machine.
for path in /etc/libvirt /var/lib/libvirt /var/cache/libvirt /var/log/libvirt /run/libvirt; do
  mkdir -p "$path" "$folder$path"
  mount --bind "$folder$path" "$path"
done
# libvirtd looks up its default user and group before it reads its settings.
{ cat /etc/passwd && echo 'libvirt-qemu:x:64055:64055::/nonexistent:/usr/sbin/nologin'; } > "$folder/passwd"
{ cat /etc/group && echo 'libvirt-qemu:x:64055:'; } > "$folder/group"
for name in passwd group; do mount --bind "$folder/$name" "/etc/$name"; done
# Everything runs as root. Without cgroups of its own, `lab down` also ends the VMs.
cat > /etc/libvirt/qemu.conf << 'Q'
user = "root"
group = "root"
security_driver = "none"
cgroup_controllers = []
namespaces = []
stdio_handler = "file"
remember_owner = 0
Q
echo 'auth_unix_rw = "none"' > /etc/libvirt/libvirtd.conf
libvirtd --config /etc/libvirt/libvirtd.conf --pid-file "$folder/libvirtd.pid" > "$folder/libvirtd.log" 2>&1 &
libvirtd=$!
trap 'kill "$libvirtd"' EXIT
until [ -S /run/libvirt/libvirt-sock ]; do
  kill -0 "$libvirtd" || { cat "$folder/libvirtd.log" >&2; exit 1; }
  sleep 0.2
done

# A box has the public key of all boxes, and gets its address by DHCP. QEMU starts the kernel itself.
mkdir "$folder/box" "$folder/root"
cp --sparse=always "$disk" "$folder/disk.img"
mount -o loop "$folder/disk.img" "$folder/root"
mkdir -m 700 "$folder/root/home/ubuntu/.ssh"
cat /usr/share/rubygems-integration/all/gems/vagrant-2*/keys/vagrant.pub > "$folder/root/home/ubuntu/.ssh/authorized_keys"
chown -R --reference "$folder/root/home/ubuntu" "$folder/root/home/ubuntu/.ssh"
# Otherwise, all VMs would take their machine-id from there, and get the same DHCP lease.
rm "$folder/root/var/lib/dbus/machine-id"
ssh-keygen -A -f "$folder/root" > /dev/null
(umask 077; echo 'network: {version: 2, ethernets: {eth0: {dhcp4: true}}}' > "$folder/root/etc/netplan/50-cloud-init.yaml")
cp "$folder"/root/boot/vmlinuz-* "$folder/box/vmlinuz"
cp "$folder"/root/boot/initrd.img-* "$folder/box/initrd.img"
umount "$folder/root"
qemu-img convert -O qcow2 "$folder/disk.img" "$folder/box/box.img"
rm "$folder/disk.img"
echo '{"provider": "libvirt", "format": "qcow2", "virtual_size": 20}' > "$folder/box/metadata.json"
cat > "$folder/box/Vagrantfile" << 'V'
Vagrant.configure("2") do |config|
  config.ssh.username = "ubuntu"
  config.vm.boot_timeout = 900
  config.vm.provider :libvirt do |libvirt|
    libvirt.driver = "qemu"
    libvirt.kernel = File.join(__dir__, "vmlinuz")
    libvirt.initrd = File.join(__dir__, "initrd.img")
    libvirt.cmd_line = "root=/dev/vda rw console=ttyS0 net.ifnames=0 #{ENV.fetch("KERNEL_OPTIONS")}"
    libvirt.cpu_mode = "custom"
    libvirt.cpu_model = "Nehalem"
  end
end
V
tar -cf "$folder/lab.box" -C "$folder/box" metadata.json Vagrantfile box.img vmlinuz initrd.img
rm -r "$folder/box"

KERNEL_OPTIONS=$(grep -v '^#' "$checkout/tests/lab/node/vm-kernel-options" | xargs)
export KERNEL_OPTIONS HOME=$folder VAGRANT_DEFAULT_PROVIDER=libvirt BOX=lab CONTROL_PLANES=1 WORKERS=1
cd "$folder/project"
vagrant box add --name lab "$folder/lab.box"
vagrant up
# The lab signs packages with its own key, and has this version.
sed -i 's/^kubernetes = .*/kubernetes = "1.30.3"/' kbootstrap.toml
printf '\n[repository]\n%s\n' "$(grep '^key-fingerprint' "$lab/inventory.toml")" >> kbootstrap.toml
cat "$checkout/tests/lab/node/vm-leases.toml" >> kbootstrap.toml
"$kbootstrap" up --yes
"$kbootstrap" plan --exit-code
vagrant destroy --force
[ ! -e kbootstrap.toml ]
