# Starts a reboot in the unit $kb_unit, and prints `rebooting`. If $kb_always is false, only if the machine needs one.
#
# Expects kb_reboot_reasons, and the generated function kb_before, which fails if the machine must not stop now.
set -eu
if [ "$(cat "$kb_boot_id")" != "$kb_boot" ] || systemctl -q is-active "$kb_unit"; then
  echo rebooting
  exit
fi
if [ "$kb_always" = false ]; then
  kb_reasons=$(kb_reboot_reasons)
  if [ -z "$kb_reasons" ]; then
    echo "${kb_remark}no reboot is needed"
    exit
  fi
  printf '%s\n' "$kb_reasons" | sed "s/^/${kb_remark}a reboot is needed, because /"
fi
kb_before
# systemd would expand the variables of a script in its arguments.
kb_write /run/kbootstrap/reboot.sh 600 root:root printf %s "$kb_shut_down"
systemd-run --quiet --collect --unit="$kb_unit" --description='kbootstrap: reboot' /bin/sh /run/kbootstrap/reboot.sh
echo rebooting
