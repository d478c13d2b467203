# Prints a line for each thing that a cluster left on the machine, apart from its state. Changes nothing.
#
# The generated function kb_find_rules prints a line for each kind of firewall rules. Expects `leave::FOLDERS`.
for kb_path in $kb_own; do kb_parts "$kb_path" echo; done
for kb_path in $kb_logs; do
  if [ -n "$(kb_data "$kb_path" echo)" ]; then echo "$kb_path"; fi
done
if [ -n "$(kb_content "$kb_audit" echo)" ]; then echo "audit logs in $kb_audit, $kb_audit_fate"; fi
for kb_path in $kb_with_lines; do
  if grep -qs '^# BEGIN kbootstrap ' "$kb_path"; then echo "lines in $kb_path"; fi
done
grep -ls '^# Written by kbootstrap' /etc/containerd/certs.d/*/hosts.toml || :
for kb_link in $kb_links; do
  if ip link show dev "$kb_link" > /dev/null 2>&1; then echo "link $kb_link"; fi
done
# systemd's link for a running unit has its ID instead of a target.
if [ -L "/run/systemd/units/invocation:$kb_unit" ]; then echo "unit $kb_unit"; fi
# shellcheck disable=SC2086 # names of packages
apt-mark showhold $kb_packages 2> /dev/null | sed 's/^/hold on /'
kb_find_rules
