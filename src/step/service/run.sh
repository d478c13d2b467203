# Enables and starts a unit. Restarts it if the files that it uses changed since its last restart.
#
# $kb_stamp is the file with their digests at that time. It is empty if the unit uses no files. Otherwise, this expects
# two functions: `kb_digests` calls `kb_digest` with the files, and `kb_check` fails if their content is invalid. If the
# unit can reload, $kb_own is its own file.

# Shows why the unit doesn't run.
kb_fail() {
  {
    systemctl --no-pager -l status -- "$kb_unit" || :
    journalctl --no-pager -n 20 -o cat -u "$kb_unit"
  } >&2
  exit 1
}

# kb_digest FILE…: prints the lines of the stamp.
kb_digest() {
  for kb_file; do
    if [ -f "$kb_file" ]; then sha256sum -- "$kb_file"; else printf 'absent  %s\n' "$kb_file"; fi
  done
}

# kb_own_line LINES: the line of the unit's own file.
kb_own_line() { printf '%s\n' "$1" | grep -F "  $kb_own"; }

# This comes first, because it also reloads systemd.
systemctl -q is-enabled -- "$kb_unit" > /dev/null 2>&1 || systemctl -q enable -- "$kb_unit"
if [ "$(systemctl show -p NeedDaemonReload --value -- "$kb_unit")" = yes ]; then systemctl daemon-reload; fi

if [ -z "$kb_stamp" ]; then
  systemctl -q is-active -- "$kb_unit" || systemctl start -- "$kb_unit" || kb_fail
else
  kb_now=$(kb_digests)
  kb_was=$(cat "$kb_stamp" 2> /dev/null) || kb_was=
  if [ "$kb_now" != "$kb_was" ] || ! systemctl -q is-active -- "$kb_unit"; then
    # An invalid configuration must not stop the running daemon.
    kb_check
    # NeedDaemonReload misses a unit's first drop-in, because systemd remembers that there was no folder.
    if printf '%s\n' "$kb_now" | grep -v '^absent ' | grep -qF "/$kb_unit.d/"; then systemctl daemon-reload; fi
    # Only a restart applies changes of the unit's own file.
    kb_act=restart
    if [ -n "$kb_own" ] && [ "$(kb_own_line "$kb_now")" = "$(kb_own_line "$kb_was")" ]; then
      kb_act=reload-or-restart
    fi
    systemctl "$kb_act" -- "$kb_unit" || kb_fail
    systemctl -q is-active -- "$kb_unit" || kb_fail
    kb_write "$kb_stamp" 0644 root:root printf '%s\n' "$kb_now"
  fi
fi
