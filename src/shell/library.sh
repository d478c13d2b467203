# Functions for scripts on nodes. `with_library` adds the ones that a script uses.

# kb_uptime: seconds since boot. Time limits use it, because the clock can change.
kb_uptime() { cut -d . -f 1 /proc/uptime; }

# kb_until SECONDS PAUSE COMMAND…: repeats the command until it succeeds. Fails when the time is up.
kb_until() {
  local kb_deadline kb_pause
  kb_deadline=$(($(kb_uptime) + $1))
  kb_pause=$2
  shift 2
  until "$@"; do
    [ "$(kb_uptime)" -lt "$kb_deadline" ] || return 1
    sleep "$kb_pause"
  done
}

# kb_next_elapse CALENDAR TIME: prints the first time in a timer's schedule after this one, both as Unix time. Fails if there is none.
kb_next_elapse() (
  # Its last form is in UTC, which `date` can't mistake for another zone.
  kb_next=$(systemd-analyze calendar --base-time="@$2" -- "$1" | sed -nE 's/^ *(Next elapse|\(in UTC\)): //p' | tail -n 1)
  [ -n "$kb_next" ] && [ "$kb_next" != never ] && date -d "$kb_next" +%s
)

# kb_write PATH MODE OWNER COMMAND…: writes the command's output to a file, or leaves the file as it was. Creates missing
# parent folders. Daemons ignore the name of the draft.
kb_write() (
  kb_path=$1 kb_mode=$2 kb_owner=$3
  shift 3
  kb_folder=${kb_path%/*}
  kb_draft=$kb_folder/.${kb_path##*/}.kbootstrap
  [ -d "$kb_folder/" ] || mkdir -p "$kb_folder" || exit 1
  umask 077
  "$@" > "$kb_draft" && chmod "$kb_mode" "$kb_draft" && chown "$kb_owner" "$kb_draft" &&
    sync -d "$kb_draft" && mv -fT "$kb_draft" "$kb_path"
)

# kb_flush [TEST…]: writes kubeadm's files to the disk, or only those that pass these tests of `find`. Flushing the whole file
# system would stall etcd. Files that disappear in the meantime are no error.
kb_flush() {
  find /etc/kubernetes /var/lib/kubelet/*.yaml /var/lib/kubelet/*.env /var/lib/kubelet/pki \
    -name 'kubeadm-backup-etcd-*' -prune -o \( -type f -o -type d \) "$@" -exec sync -d {} + 2> /dev/null || :
}

# kb_flushing COMMAND…: runs kubeadm, and flushes its files while it runs. It never does that itself, so a power failure would leave
# etcd's data with empty certificates and manifests.
kb_flushing() {
  local kb_flusher kb_result
  while sleep 0.5; do kb_flush -newerct '3 seconds ago'; done > /dev/null 2>&1 &
  kb_flusher=$! kb_result=0
  "$@" || kb_result=$?
  kill "$kb_flusher" || :
  kb_flush
  return "$kb_result"
}

# kb_quietly COMMAND…: shows the command's output only if it fails.
kb_quietly() (
  kb_output=$("$@" 2>&1) || {
    printf '%s\n' "$kb_output" >&2
    exit 1
  }
)

# kb_new_aside [SUFFIX]: creates a folder for files that are about to be replaced, and sets $kb_aside to it.
# kbootstrap never deletes it.
kb_new_aside() {
  kb_aside=/var/lib/kbootstrap/aside/$(date -u +%Y%m%dT%H%M%SZ)${1-}
  mkdir -p /var/lib/kbootstrap/aside
  [ -d "$kb_aside" ] || mkdir -m 700 "$kb_aside"
}

# kb_unmount_below FOLDER: so that no volume is moved or deleted with it. It can be a link to another disk.
kb_unmount_below() {
  [ -d "$1" ] || return 0
  awk -v below="$(readlink -f "$1")/" 'index($2, below) == 1 { print $2 }' /proc/mounts |
    sort -r |
    while read -r kb_mount; do umount "$kb_mount" || exit; done
}

# kb_move_member FROM TO: moves an etcd member's data to another folder. FROM can be a link or a disk, and everything else in it
# stays. Fails if a disk is mounted inside the data, because a move would empty it.
kb_move_member() {
  [ -d "$1" ] || return 0
  if grep -qF " $(readlink -f "$1")/member" /proc/mounts; then
    echo "something is mounted in $1/member: unmount it first" >&2
    return 1
  fi
  rm -rf "$1/member.part" "$1/member.new" "$1/member.old"
  [ ! -e "$1/member" ] || mv -t "$2" "$1/member"
}

# kb_docker URL [OPTION…]: calls Docker's API with curl. Not every distribution installs the client with Docker.
kb_docker() { curl -q -fsS --unix-socket /run/docker.sock "$@"; }

# kb_copy_image IMAGE: mounts a copy of an image at $kb_root, in memory. Docker can't mount images, but it exports the files
# of a container that never ran. An interrupted run may have left that container.
kb_copy_image() {
  mount -t tmpfs tmpfs "$kb_root"
  kb_docker http://docker/containers/kbootstrap -X DELETE 2> /dev/null || :
  kb_docker 'http://docker/containers/create?name=kbootstrap' -H 'Content-Type: application/json' \
    -d "{\"Image\": \"$1\", \"Cmd\": [\"-\"]}" > /dev/null
  kb_docker http://docker/containers/kbootstrap/export | tar -x -C "$kb_root"
  kb_docker http://docker/containers/kbootstrap -X DELETE
}

# kb_unmount_image: undoes kb_mount_image.
kb_unmount_image() {
  ctr -n k8s.io images unmount --rm "$kb_root" > /dev/null 2>&1 || umount "$kb_root" 2> /dev/null || :
  rmdir "$kb_root" 2> /dev/null || :
}

# kb_mount_image IMAGE: mounts a container image at a new folder, $kb_root, until the script ends.
kb_mount_image() {
  kb_root=$(mktemp -d)
  trap kb_unmount_image EXIT
  if grep -qs cri-dockerd /etc/crictl.yaml; then
    kb_copy_image "$1"
  else
    ctr -n k8s.io images mount "$1" "$kb_root" > /dev/null
  fi
}

# kb_etcd URL [OPTION…]: calls an etcd member with curl. `render::etcd::credentials` sets the paths. To get the text of an
# error, set $kb_etcd_fail to --fail-with-body, which needs curl 7.76.
kb_etcd() {
  curl -q -sS "${kb_etcd_fail:--f}" --noproxy '*' --max-time 10 --cacert "$kb_etcd_ca" --cert "$kb_etcd_crt" \
    --key "$kb_etcd_key" "$@"
}

# kb_served PORT [OPTION…]: connects to a local server with `openssl s_client`, which prints its certificate. With an IPv6
# node IP, etcd listens on ::1 instead of 127.0.0.1.
kb_served() {
  local kb_port kb_address
  kb_port=$1
  shift
  for kb_address in 127.0.0.1 '[::1]'; do
    openssl s_client -connect "$kb_address:$kb_port" "$@" < /dev/null 2> /dev/null && break
  done
}
