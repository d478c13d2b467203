# Removes everything that a cluster left on the machine, apart from its state, its packages and its identity.
#
# The generated function kb_remove_rules removes its firewall rules. Expects `apt::FUNCTIONS` and `leave::FOLDERS`.
kb_work=$(mktemp -d)
trap 'rm -rf "$kb_work"' EXIT
# One at a time, because systemd 255 stops none of several units if one has no file. kube-firewall closes its ports when it
# stops.
for kb_service in "$kb_virtual_ip" "$kb_unit" $kb_backups "$kb_metrics" "$kb_firewall" "$kb_cri"; do
  systemctl stop "$kb_service" 2> /dev/null || :
  systemctl -q disable "$kb_service" 2> /dev/null || :
done

for kb_link in $kb_links; do
  if ip link show dev "$kb_link" > /dev/null 2>&1; then ip link delete dev "$kb_link"; fi
done
# Routes to other nodes' pods that don't use one of these links.
for kb_subnet in $kb_routed; do
  case $kb_subnet in
    *:*) ip -6 route flush root "$kb_subnet" 2> /dev/null || : ;;
    *) ip -4 route flush root "$kb_subnet" 2> /dev/null || : ;;
  esac
done
kb_remove_rules
if [ -d /var/lib/cni/results ]; then
  find /var/lib/cni/results \( -name 'cbr0-*' -o -name 'kubernetes-*' \) -delete
fi
dpkg-query -S /opt/cni/bin/flannel > /dev/null 2>&1 || rm -f /opt/cni/bin/flannel

for kb_path in $kb_with_lines; do
  if grep -qs '^# BEGIN kbootstrap ' "$kb_path"; then
    # The copy gives the new file the mode and owner of the old one.
    cp -p "$kb_path" "$kb_path.kbootstrap"
    awk '
      /^# BEGIN kbootstrap / { inside = 1 }
      !inside { print }
      /^# END kbootstrap / { inside = 0 }
    ' "$kb_path" > "$kb_path.kbootstrap"
    mv -fT "$kb_path.kbootstrap" "$kb_path"
  fi
done
if [ "$kb_purge" = false ] && [ -n "$(kb_content "$kb_audit" echo)" ]; then
  kb_new_aside -audit
  kb_content "$kb_audit" mv -t "$kb_aside"
fi
for kb_path in $kb_logs "$kb_audit"; do kb_data "$kb_path" rm -rf; done
for kb_path in $kb_own; do kb_parts "$kb_path" rm -rf; done
# Mirrors of registries, which may have passwords.
grep -ls '^# Written by kbootstrap' /etc/containerd/certs.d/*/hosts.toml | xargs -r rm -f
systemctl daemon-reload
systemctl -q disable kubelet.service 2> /dev/null || :

# shellcheck disable=SC2086 # names of packages
kb_held=$(apt-mark showhold $kb_packages 2> /dev/null) || kb_held=
# shellcheck disable=SC2086 # names of packages
if [ -n "$kb_held" ]; then kb_mark unhold $kb_held; fi
rm -f "$kb_stamps/kubelet.service" "$kb_stamps/$kb_unit" "$kb_stamps/$kb_firewall" "$kb_stamps/$kb_virtual_ip" \
  "$kb_stamps/$kb_metrics" "$kb_stamps/encryption"
rmdir /etc/kubernetes 2> /dev/null || :
