# Prints what this machine shows about its etcd member. Starts no process on a machine without one.

# kb_unmounted LAYOUT FOLDER: names the disk that should hold this folder, if it isn't mounted.
kb_unmounted() {
  kb_real=$2
  if [ -L "$2" ]; then
    kb_real=$(readlink -m "$2")
    [ -e "$2" ] || { echo "unmounted $1 $kb_real" && return; }
  fi
  [ ! -r /etc/fstab ] || while read -r kb_device kb_point _ kb_options _ || [ -n "$kb_device" ]; do
    case $kb_device in '' | '#'*) continue ;; esac
    case ,$kb_options, in *,noauto,*) continue ;; esac
    kb_point=${kb_point%/}
    case $kb_real/ in
      "${kb_point:-none}"/*) mountpoint -q "$kb_point" || echo "unmounted $1 $kb_point" ;;
    esac
  done < /etc/fstab
}

# kb_down LAYOUT FOLDER: reports a member that doesn't run, with the fatal lines of the log on standard input.
kb_down() {
  echo "down $1"
  set -- "$2"/member/wal/*.wal
  # The user's flags can move the log.
  [ -e "$1" ] || grep -qs -e --wal-dir= -e "--data-dir=$kb_stacked_data/." "$kb_manifest" || echo empty
  grep -a -E "$kb_fatal" | tail -n 3 | cut -c 1-600 | sed 's/^/log /'
}

kb_read_member() {
  kb_unmounted stacked "$kb_stacked_data"
  kb_unmounted service "$kb_service_data"
  if [ -e "$kb_manifest" ]; then
    if grep -q -e --initial-cluster-state=existing "$kb_manifest"; then echo sealed; fi
    [ -z "$(ss -Hltn "sport = :$kb_peer_port")" ] || return 0
    kb_last=$(crictl -t 2s ps -a -q --label io.kubernetes.pod.namespace=kube-system --name '^etcd$' 2> /dev/null | head -n 1)
    { [ -z "$kb_last" ] || crictl -t 2s logs --tail 1000 "$kb_last" 2>&1; } | kb_down stacked "$kb_stacked_data"
  elif [ -e "$kb_service_file" ]; then
    if grep -qs '_STATE=existing$' "$kb_service_start" && ! grep -q , "$kb_service_start"; then echo sealed; fi
    kb_active=$(systemctl is-active "$kb_service") && return 0
    # It's restarted every two seconds. Otherwise, a member that is starting waits for a quorum.
    kb_report=$(journalctl -q --no-pager -o cat -u "$kb_service" --since -15s | kb_down service "$kb_service_data")
    if [ "$kb_active" != activating ] || [ "$kb_report" != 'down service' ]; then printf '%s\n' "$kb_report"; fi
  fi
}
_r "$kb_section" kb_read_member
