# kb_reboot_reasons: prints a line for each reason to reboot this machine.
kb_reboot_reasons() {
  local kb_names kb_booted
  if [ -e /run/reboot-required ]; then
    kb_names=$(sort -u /run/reboot-required.pkgs 2> /dev/null | head -n 8 | paste -sd ' ' -)
    echo "packages ask for it${kb_names:+: $kb_names}"
  fi
  # Debian's kernel doesn't ask, and an update of it can keep its name.
  kb_booted=$(awk '$1 == "btime" { print $2 }' /proc/stat)
  if find /boot -maxdepth 1 -name 'vmlinuz-*' -newerct "@$kb_booted" 2> /dev/null | grep -q .; then
    echo 'a kernel was installed since the boot'
  fi
  # An update of a library has no effect on a process that has the old one in memory.
  kb_names=$(
    systemctl show -p MainPID -p Id '*.service' 2> /dev/null |
      awk -F = '$1 == "MainPID" { pid = $2 } $1 == "Id" { id = $2 }
        id != "" && pid != "" { if (pid > 0) print pid, id; id = pid = "" }' |
      while read -r kb_pid kb_service; do
        if grep -qsE ' (/usr)?/(lib[^/]*|s?bin)/[^ ]* \(deleted\)$' "/proc/$kb_pid/maps"; then echo "${kb_service%.service}"; fi
      done | sort | head -n 8 | paste -sd ' ' -
  )
  [ -z "$kb_names" ] || echo "services still use replaced files: $kb_names"
}
