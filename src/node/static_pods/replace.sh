# Writes the manifest of a static pod, and waits until kubelet runs the new pod and it's healthy. Otherwise, restores the
# last manifest that worked, and fails.
#
# Generated functions: kb_before prepares the restart, and kb_healthy tells whether the component is healthy.
#
# kb_until calls functions that shellcheck takes for unused.
# shellcheck disable=SC2317
kb_ids() { crictl ps -q --name "^$kb_name$" "$@"; }
kb_runs() { kb_ids --state Running | grep -q .; }
# kb_new STATE: sets $kb_now to the newest container in this state. Fails if it's from before the change.
kb_new() {
  kb_now=$(kb_ids --state "$1" | head -n 1)
  [ -n "$kb_now" ] && ! grep -q -x -F -e "$kb_now" "$kb_old" 2> /dev/null
}
kb_restarted() { kb_new Running && kb_healthy; }
# Whether three new containers have exited, which takes half a minute.
kb_exits=0 kb_exited=
kb_crashes() {
  kb_new Exited || return 1
  if [ "$kb_now" != "$kb_exited" ]; then kb_exited=$kb_now kb_exits=$((kb_exits + 1)) kb_idle=''; fi
  [ "$kb_exits" -ge 3 ]
}
# Restarts kubelet if it has left the component down for half a minute, once per manifest. Containers continue. A kubelet that
# has started without an API never finishes removing the old pod, and any kubelet delays a pod that has crashed before.
kb_nudge() {
  if [ -z "$kb_idle" ] || kb_runs; then kb_idle=$(kb_uptime); fi
  if [ -z "$kb_nudged" ] && [ "$(kb_uptime)" -ge $((kb_idle + 30)) ]; then
    kb_nudged=1
    systemctl restart kubelet.service || :
  fi
  return 1
}
kb_idle='' kb_nudged=''
kb_decided() { kb_restarted || kb_crashes || kb_nudge; }
kb_is_back() { kb_restarted || kb_nudge; }
kb_keep_if_healthy() { kb_healthy && { kb_write "$kb_good" 600 root:root cat "$kb_manifest" || exit 1; }; }
# A container that crashes also runs for a moment.
kb_kept_or_down() { kb_keep_if_healthy || ! kb_runs; }
kb_tag() { sed -n 's/^[ -]*image: .*://p' "$1"; }

# All containers from before the change. After an interruption, the next run knows from this file whether kubelet has
# already restarted the component, whatever the clock says. A reboot replaces all containers, and deletes the file.
kb_old=/run/kbootstrap/$kb_name.old
if ! printf %s "$kb_text" | cmp -s - "$kb_manifest"; then
  # A component that runs may only be busy. If it isn't healthy, an earlier run may have left a good manifest.
  kb_until 10 1 kb_keep_if_healthy || kb_until 80 1 kb_kept_or_down || :
  kb_before
  kb_ids -a > "$kb_old"
  kb_write "$kb_manifest" 600 root:root printf %s "$kb_text"
fi
# kubelet notices a changed manifest within seconds. An API server takes up to 40 s to stop and to be ready again, and
# kubelet gives a slow one four minutes.
if kb_until 300 1 kb_decided && [ "$kb_exits" -lt 3 ]; then
  rm -f "$kb_old" "$kb_good"
  exit 0
fi

crictl ps -a --name "^$kb_name$" >&2 || :
# After a wrong flag, the last lines only list the right ones.
kb_log=$(crictl logs --tail 1000 "$(kb_ids -a | head -n 1)" 2>&1) || :
printf '%s\n' "$kb_log" | grep -a -m 1 -E '^flag provided but|^invalid .*value' >&2 || printf '%s\n' "$kb_log" | tail -n 12 >&2
# Never goes back to another version: etcd's data may already have the format of the new one.
if [ ! -e "$kb_good" ] || [ "$(kb_tag "$kb_good")" != "$(kb_tag "$kb_manifest")" ]; then
  echo "$kb_name isn't healthy with its new manifest, $kb_manifest" >&2
  exit 1
fi
kb_ids -a > "$kb_old" || :
kb_write "$kb_manifest" 600 root:root cat "$kb_good"
rm -f "$kb_good"
kb_state='works again' kb_idle='' kb_nudged=''
kb_until 300 1 kb_is_back || kb_state="isn't healthy with it either"
echo "$kb_name didn't work with its new manifest. The last good $kb_manifest is back, and $kb_name $kb_state." \
  'Correct its settings in the inventory, then run the same command again' >&2
exit 1
