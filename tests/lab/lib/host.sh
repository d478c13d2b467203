# shellcheck shell=bash
# Sourced after common.sh: installs the programs that the lab needs on this machine.

# COMMAND:PACKAGE or /FILE:PACKAGE, with Debian packages.
HOST_TOOLS="debootstrap:debootstrap systemd-nspawn:systemd-container nginx:nginx-light docker-registry:docker-registry
  dnsmasq:dnsmasq-base dpkg-scanpackages:dpkg-dev apt-ftparchive:apt-utils skopeo:skopeo gpg:gnupg openssl:openssl
  mkfs.ext4:e2fsprogs losetup:mount conntrack:conntrack ipset:ipset iptables:iptables socat:socat jq:jq python3:python3
  gcc:gcc /usr/include/stdio.h:libc6-dev curl:curl ip:iproute2 ssh:openssh-client unshare:util-linux gpg1:gnupg1"
# Their packages would start these services. The lab runs its own instances in its own network.
HOST_SERVICES="haproxy:haproxy nginx:nginx-light docker-registry:docker-registry"

# need_host_tools: installs missing programs with a single apt call.
need_host_tools() {
  local tool missing=() PATH=$PATH:/usr/sbin:/sbin
  for tool in $HOST_TOOLS; do
    command -v "${tool%%:*}" > /dev/null || [ -e "/${tool%%:*}" ] || missing+=("${tool##*:}")
  done
  [ ${#missing[@]} -gt 0 ] || return 0
  need_root
  command -v apt-get > /dev/null || die "missing: ${missing[*]} (install them yourself: this isn't Debian)"
  mkdir -p "$LAB_CACHE/log"
  take_lock "$LAB_CACHE/lock/host-tools" "another lab is installing host tools; waiting for it"
  with_progress "installing ${missing[*]}" install_quietly "${missing[@]}" > "$LAB_CACHE/log/host-tools.log" \
    || { tail -n 20 "$LAB_CACHE/log/host-tools.log" >&2; die "apt-get could not install: ${missing[*]}"; }
  drop_lock
}

# The services must not start now (policy-rc.d) or at the next boot (mask).
install_quietly() {
  local service policy=/usr/sbin/policy-rc.d
  if [ ! -e "$policy" ]; then
    printf '#!/bin/sh\nexit 101\n' > "$policy"
    chmod 755 "$policy"
  else
    policy=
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
  [ -z "$policy" ] || rm -f "$policy"
  return "$rc"
}
