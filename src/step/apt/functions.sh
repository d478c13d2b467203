# Functions for everything that uses apt: without prompts, without restarting services, and without races for locks.
# shellcheck disable=SC2119,SC2120 # other files call kb_update with options
export LC_ALL=C DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 APT_LISTCHANGES_FRONTEND=none

# All waits for locks in one script end after an hour: `apt::LOCK_S`.
kb_lock_deadline=$(($(kb_uptime) + 3600))

# kb_unlocked COMMAND…: runs apt or dpkg, and repeats it while another process has a lock, such as unattended upgrades.
# apt's own DPkg::Lock::Timeout doesn't cover apt-mark, dpkg, or the locks of the package lists and the downloads.
kb_unlocked() {
  local kb_errors kb_status kb_waits
  kb_waits=
  while :; do
    kb_status=0
    { kb_errors=$("$@" 2>&1 >&3 3>&-) || kb_status=$?; } 3>&1
    case $kb_status:$kb_errors in
      0:*) break ;;
      *'Could not get lock'* | *' locked by '*' process'*) ;;
      *) break ;;
    esac
    [ "$(kb_uptime)" -lt "$kb_lock_deadline" ] || break
    [ -n "$kb_waits" ] || echo 'waiting for another process to release the lock of apt or dpkg' >&2
    kb_waits=1
    sleep 2
  done
  [ -z "$kb_errors" ] || printf '%s\n' "$kb_errors" >&2
  return "$kb_status"
}

# kb_apt_once SECONDS ARGUMENT…: apt-get with a time limit. Fails on a lock.
kb_apt_once() {
  local kb_limit
  kb_limit=$1
  shift
  timeout -k 10 "$kb_limit" apt-get -q -y -o Dpkg::Use-Pty=0 \
    -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold \
    -o Acquire::Retries=3 "$@"
}

# kb_apt ARGUMENT…: apt-get.
kb_apt() { kb_unlocked kb_apt_once 1100 "$@"; }

# kb_mark hold|unhold PACKAGE…: apt-mark.
kb_mark() { kb_unlocked apt-mark "$@" > /dev/null; }

# kb_lists_fresh: whether the package lists were updated in the last 24 hours.
kb_lists_fresh() {
  find /var/lib/kbootstrap/stamps/apt-lists /var/lib/apt/periodic/update-success-stamp -mmin -1440 2> /dev/null |
    grep -q .
}

# kb_update_once [OPTION…]: prints only if it fails. The limit is four minutes, because apt hangs forever when the disk is
# full.
kb_update_once() {
  kb_said=$(kb_apt_once 240 update "$@" 2>&1) || {
    printf '%s\n' "$kb_said" >&2
    return 100
  }
}

# kb_update [OPTION…]: updates the package lists.
kb_update() {
  # After a power failure, new lists can be empty, and apt would keep them until they change on the server.
  find /var/lib/apt/lists -maxdepth 1 -type f -empty ! -name lock -delete
  kb_unlocked kb_update_once "$@" || return
  find /var/lib/apt/lists -maxdepth 1 -type f -exec sync -d {} + || :
}

# kb_room: fails if there isn't enough disk space for packages.
kb_room() {
  kb_free=$(
    df -Pk /var/lib/apt /var/lib/dpkg /var/cache/apt |
      awk 'NR > 1 && (least == "" || $4 < least) { least = $4 } END { print least }'
  )
  [ "$kb_free" -ge 65536 ] || {
    echo "not enough disk space for packages: /var/lib or /var/cache/apt has $kb_free KiB free," \
      "but 64 MiB are needed" >&2
    return 1
  }
}

# kb_lists: updates the package lists if possible. The existing ones may be good enough.
kb_lists() {
  kb_update || echo 'continuing with the existing package lists' >&2
  mkdir -p /var/lib/kbootstrap/stamps
  : > /var/lib/kbootstrap/stamps/apt-lists
}

# kb_configure: finishes interrupted installations. Changed configuration files stay, as with kb_apt.
kb_configure() { kb_unlocked dpkg --force-confdef --force-confold --configure -a; }

# kb_twice COMMAND…: runs a command. If it fails, updates the package lists, completes unfinished installations and runs
# the command once more. With too little free disk space, nothing is started.
kb_twice() {
  kb_room
  "$@" || {
    kb_room
    # After a power failure during dpkg, downloaded packages can be damaged, and apt would use them again.
    [ -z "$(ls /var/lib/dpkg/updates)" ] || kb_apt clean || :
    kb_lists
    # dpkg fails if a package needs others that weren't unpacked yet. apt installs them.
    kb_configure ||
      kb_apt install --fix-broken --no-install-recommends --no-remove --allow-change-held-packages
    "$@"
  }
}
