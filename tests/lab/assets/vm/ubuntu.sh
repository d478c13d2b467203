# shellcheck shell=bash
# Sourced by vm.sh: what Ubuntu 24.04 servers have and Debian doesn't, as far as Debian has packages of it. Kernel, systemd and
# all programs stay Debian's.
mount -t proc proc "$root/proc"
in_apt install --no-install-recommends netplan.io systemd-resolved ufw needrestart unattended-upgrades cloud-init \
  sudo-rs rust-coreutils # for a variant
in_apt clean
rm -f "$root/etc/os-release"
cat > "$root/etc/os-release" << 'O'
PRETTY_NAME="Ubuntu 24.04.3 LTS"
NAME="Ubuntu"
VERSION_ID="24.04"
VERSION="24.04.3 LTS (Noble Numbat)"
VERSION_CODENAME=noble
ID=ubuntu
ID_LIKE=debian
O

# cloud-init rewrites /etc/hosts at every boot. Everything else that it does on a first boot is the lab's work.
cat > "$root/etc/cloud/cloud.cfg.d/99-lab.cfg" << 'C'
datasource_list: [None]
network: {config: disabled}
preserve_hostname: true
manage_etc_hosts: true
cloud_init_modules: [update_etc_hosts]
cloud_config_modules: []
cloud_final_modules: []
C

# needrestart restarts services without asking, as on Ubuntu 24.04.
# shellcheck disable=SC2016 # Perl
echo '$nrconf{restart} = "a";' > "$root/etc/needrestart/conf.d/ubuntu.conf"

# There is an upgrade for unattended-upgrades: every service uses libc, so needrestart restarts all of them. The installed version
# has the same content, but its number is lower.
echo 'Unattended-Upgrade::Origins-Pattern { "origin=lab"; };' > "$root/etc/apt/apt.conf.d/52lab"
in_apt install --reinstall --download-only libc6
dpkg-deb -R "$archives"/libc6_*.deb "$work/libc6"
sed -i 's/^Version: .*/&~lab/' "$work/libc6/DEBIAN/control"
dpkg-deb -Zgzip -z1 --build "$work/libc6" "$root/older.deb"
in_root dpkg -i /older.deb
rm "$root/older.deb"
publish updates
umount "$root/proc"
echo 'deb [trusted=yes] http://10.77.0.3/updates ./' > "$root/etc/apt/sources.list.d/updates.list"

# Ubuntu's apt verifies with gpgv, which accepts the version 3 signatures of Kubernetes 1.30 and 1.31.
mkdir -p "$root/etc/crypto-policies/back-ends"
sed 's/^signature.v3 .*/signature.v3 = "always"/' "$root/usr/share/apt/default-sequoia.config" \
  > "$root/etc/crypto-policies/back-ends/apt-sequoia.config"
