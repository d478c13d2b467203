# vm.sh [ubuntu]: the disk of a VM with Debian 13, like a cloud image but without cloud-init, and the packages that kbootstrap
# installs on it. It's set up like the root of the containers (root.sh), but dpkg syncs its writes. With `ubuntu`, the disk also
# has what Ubuntu servers have (vm/ubuntu.sh).
work=$(mktemp -d "$OUT/.work.XXXX")
trap 'rm -rf --one-file-system "$work"' EXIT
root=$work/root archives=$work/root/var/cache/apt/archives
in_root() { chroot "$root" env LC_ALL=C DEBIAN_FRONTEND=noninteractive PATH=/usr/sbin:/usr/bin:/sbin:/bin "$@"; }
in_apt() { in_root apt-get -y -o APT::Sandbox::User=root -o Acquire::Languages=none -o Acquire::Retries=3 "$@"; }

# publish NAME: turns the downloaded packages into a repository, which the lab serves at http://10.77.0.3/NAME.
publish() {
  mkdir -p "$OUT/pkgs/$1"
  mv "$archives"/*.deb "$OUT/pkgs/$1/"
  (
    cd "$OUT/pkgs/$1"
    apt-ftparchive packages . > Packages
    gzip -k Packages
    apt-ftparchive -o APT::FTPArchive::Release::Origin=lab -o APT::FTPArchive::Release::Suite=stable release . > "$work/Release"
    mv "$work/Release" Release
  )
}

packages=(
  linux-image-amd64 zstd apparmor
  systemd systemd-sysv init udev dbus libpam-systemd openssh-server sudo
  iproute2 nftables iputils-ping netbase kmod procps util-linux ca-certificates curl less e2fsprogs perl chrony
)
debootstrap --variant=minbase --include="$(IFS=,; echo "${packages[*]}")" trixie "$root"
# If the kernel is missing, fail now and not when a VM boots.
ls -l "$root"/boot/{vmlinuz,initrd.img}-*
in_apt update
in_apt install --no-install-recommends fish zsh faketime # for variants of nodes
in_apt clean

if [ "${1-}" = ubuntu ]; then
  . "$(dirname "$0")/vm/ubuntu.sh"
else
  # The packages of src/render/packages.rs, with everything that they need.
  in_apt install --download-only --no-install-recommends ca-certificates conntrack curl ebtables ethtool iproute2 iptables kmod \
    socat util-linux containerd runc haproxy age chrony open-iscsi nfs-common
  # For a lab inside the VM (LAB_TOOLS in lib/host.sh).
  in_apt install --download-only --no-install-recommends systemd-container nginx-light docker-registry dnsmasq-base jq
  publish trixie
fi
echo 'deb [trusted=yes] http://10.77.0.3/trixie ./' > "$root/etc/apt/sources.list"

in_root useradd --create-home --shell /bin/bash --groups sudo ubuntu
echo 'ubuntu ALL=(ALL) NOPASSWD:ALL' > "$root/etc/sudoers.d/90-ubuntu"
chmod 440 "$root/etc/sudoers.d/90-ubuntu"
printf 'PermitRootLogin no\nPasswordAuthentication no\nUseDNS no\n' > "$root/etc/ssh/sshd_config.d/60-cloud.conf"
cp "$ASSET_KEYS/ca.crt" "$root/usr/local/share/ca-certificates/kbootstrap-lab.crt"
in_root update-ca-certificates
in_root systemctl enable systemd-networkd.service
in_root systemctl disable apt-daily.timer apt-daily-upgrade.timer
in_root systemctl mask apt-daily.service apt-daily-upgrade.service

# What takes an emulated CPU minutes and tests nothing: the index of man pages, a hundred profiles that allow desktop programs
# everything, and generators that run at every reload of systemd.
rm -f "$root/var/lib/man-db/auto-update"
grep -lZ -d skip 'flags=(unconfined' "$root"/etc/apparmor.d/* | grep -zv '/runc$' | xargs -0r rm
rm -f "$root"/usr/lib/systemd/system-generators/systemd-{debug,getty,gpt-auto,hibernate-resume,import,rc-local,run,ssh,sysv,tpm2}-generator

# Each VM gets its own (node/identity.sh). systemd-resolved's link stays.
rm -f "$root/etc/hostname" "$root"/etc/ssh/ssh_host_*
[ -h "$root/etc/resolv.conf" ] || rm -f "$root/etc/resolv.conf"
rm -rf "$root"/var/lib/apt/lists/* "$root"/var/cache/apt/*.bin
: > "$root/etc/machine-id"

# The lab's default size, so that there is nothing to enlarge. Unused blocks take up no space.
truncate -s 20G "$OUT/disk.img"
mkfs.ext4 -q -d "$root" "$OUT/disk.img"
