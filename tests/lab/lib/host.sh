# shellcheck shell=bash
# Sourced after common.sh: checks this machine, and installs the programs that the lab needs on it.

# COMMAND:PACKAGE or /FILE:PACKAGE. Debian 12 and 13 and Ubuntu 24.04 have the same names for these packages.
# shellcheck disable=SC2034  # used by commands
LAB_TOOLS=(
  systemd-nspawn:systemd-container nginx:nginx-light docker-registry:docker-registry dnsmasq:dnsmasq-base mkfs.ext4:e2fsprogs
  losetup:mount jq:jq ip:iproute2 nft:nftables ssh:openssh-client unshare:util-linux sysctl:procps modprobe:kmod curl:curl
)
# shellcheck disable=SC2034
BUILD_TOOLS=(
  debootstrap:debootstrap /usr/share/keyrings/debian-archive-keyring.gpg:debian-archive-keyring apt-ftparchive:apt-utils
  gpg:gnupg gpg1:gnupg1 openssl:openssl python3:python3 gcc:gcc /usr/include/stdio.h:libc6-dev unshare:util-linux
)
# Their packages would start these services. The lab runs its own instances in its own network.
HOST_SERVICES="haproxy:haproxy nginx:nginx-light docker-registry:docker-registry"

# need_host: fails with everything that this machine lacks and that the lab can't install. It changes nothing.
need_host() {
  local lacks=() controller
  [ "$(uname -m)" = x86_64 ] || lacks+=("an amd64 CPU: the lab's images and packages aren't built for $(uname -m)")
  for controller in cpu cpuset memory pids; do
    grep -qsw "$controller" /sys/fs/cgroup/cgroup.controllers || [ -d "/sys/fs/cgroup/$controller" ] ||
      lacks+=("the cgroup controller $controller")
  done
  [ -w /sys/fs/cgroup/cgroup.procs ] || [ -w /sys/fs/cgroup/freezer/cgroup.procs ] ||
    lacks+=("write access to /sys/fs/cgroup: in a container, run the lab on its host or in a VM")
  [ -e /dev/loop-control ] || lacks+=("loop devices (/dev/loop-control): run \`modprobe loop\`")
  [ -e /proc/config.gz ] || [ -e "/boot/config-$(uname -r)" ] ||
    lacks+=("the kernel's configuration, which kubeadm checks: /boot/config-$(uname -r) or /proc/config.gz")
  # Nodes see this machine's swap. Their kubelets would refuse to start, and they can't turn it off.
  [ "$(wc -l < /proc/swaps)" -le 1 ] || lacks+=("memory without swap: run \`swapoff -a\`, and later \`swapon -a\`")
  [ ${#lacks[@]} = 0 ] || die "this machine can't run the lab. It needs:$(printf '\n  - %s' "${lacks[@]}")"
}

# prepare_kernel: what nodes can't do for themselves, because they share this machine's kernel. It lasts until the next boot.
prepare_kernel() {
  local module PATH=$PATH:/usr/sbin:/sbin
  # A kernel without this list has no modules to load.
  if [ -e "/lib/modules/$(uname -r)/modules.dep" ]; then
    for module in overlay veth br_netfilter vxlan nf_conntrack nf_tables ip_tables ip_set; do
      modprobe "$module" || die "this kernel lacks the module $module, which nodes need"
    done
  fi
  if [ "$(< /proc/sys/kernel/panic_on_oops)" = 0 ]; then
    warn "kubelets in the lab will set vm.overcommit_memory, kernel.panic and kernel.panic_on_oops for this whole machine, until its next boot"
  fi
}

# need_host_tools COMMAND:PACKAGE…: installs missing programs with a single apt call.
need_host_tools() {
  local tool missing=() PATH=$PATH:/usr/sbin:/sbin
  for tool; do
    command -v "${tool%%:*}" > /dev/null || [ -e "/${tool%%:*}" ] || missing+=("${tool##*:}")
  done
  [ ${#missing[@]} -gt 0 ] || return 0
  need_root
  command -v apt-get > /dev/null || die "missing: ${missing[*]} (install them yourself: this isn't Debian or Ubuntu)"
  mkdir -p "$LAB_CACHE/log"
  take_lock "$LAB_CACHE/lock/host-tools" "another lab is installing host tools; waiting for it"
  with_progress "installing ${missing[*]}" install_quietly "${missing[@]}" > "$LAB_CACHE/log/host-tools.log" \
    || { tail -n 20 "$LAB_CACHE/log/host-tools.log" >&2; die "apt-get could not install: ${missing[*]}"; }
  drop_lock
}

# The services must not start now (policy-rc.d) or at the next boot (mask).
install_quietly() (
  local service policy=/usr/sbin/policy-rc.d
  if [ ! -e "$policy" ]; then
    printf '#!/bin/sh\nexit 101\n' > "$policy"
    chmod 755 "$policy"
    trap 'rm -f /usr/sbin/policy-rc.d' EXIT
  fi
  for service in $HOST_SERVICES; do
    case " $* " in *" ${service##*:} "*)
      [ -e "/etc/systemd/system/${service%%:*}.service" ] || ln -s /dev/null "/etc/systemd/system/${service%%:*}.service"
    esac
  done
  local rc=0
  {
    # Ignore package sources that don't respond: they may not be needed.
    apt-get update || true
    DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=300 install -y --no-install-recommends "$@" || rc=$?
  } 2>&1 < /dev/null
  return "$rc"
)
