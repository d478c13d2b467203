# Functions for everything that uses apt: without prompts, without restarting services, and without races for locks.
# shellcheck disable=SC2119,SC2120 # other files call kb_update with options
export LC_ALL=C DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 APT_LISTCHANGES_FRONTEND=none

# kb_apt ARGUMENT…: apt-get with a time limit of $kb_limit seconds.
kb_apt() {
  timeout -k 10 "${kb_limit:-1100}" apt-get -q -y \
    -o DPkg::Lock::Timeout=300 -o Dpkg::Use-Pty=0 \
    -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold \
    -o Acquire::Retries=3 "$@"
}

# kb_lists_fresh: whether the package lists were updated in the last 24 hours.
kb_lists_fresh() {
  find /var/lib/kbootstrap/stamps/apt-lists /var/lib/apt/periodic/update-success-stamp -mmin -1440 2> /dev/null |
    grep -q .
}

# kb_update [OPTION…]: updates the package lists. The limit is four minutes, because apt hangs forever when the disk is
# full. DPkg::Lock::Timeout waits for dpkg's lock but not for the one of the package lists (held by apt-daily, or by
# cloud-init on first boot), so an update that finds it locked is tried again for five minutes.
kb_update() {
  # After a power failure, new lists can be empty, and apt would keep them until they change on the server.
  find /var/lib/apt/lists -maxdepth 1 -type f -empty ! -name lock -delete
  kb_limit=240
  kb_deadline=$(($(kb_uptime) + 300))
  while ! kb_said=$(kb_apt update "$@" 2>&1); do
    case $kb_said in
      *'Could not get lock'*)
        if [ "$(kb_uptime)" -lt "$kb_deadline" ]; then
          sleep 3
          continue
        fi
        ;;
    esac
    printf '%s\n' "$kb_said" >&2
    kb_limit=1100
    return 100
  done
  kb_limit=1100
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

# kb_twice COMMAND…: runs a command. If it fails, updates the package lists, completes unfinished installations and runs
# the command once more. With too little free disk space, nothing is started.
kb_twice() {
  kb_room
  "$@" || {
    kb_room
    # After a power failure during dpkg, downloaded packages can be damaged, and apt would use them again. If unattended
    # upgrades are running instead, this fails, and the next steps wait for them.
    [ -z "$(ls /var/lib/dpkg/updates)" ] || kb_apt clean || :
    kb_lists
    # dpkg fails if a package needs others that weren't unpacked yet. apt installs them.
    dpkg --configure -a ||
      kb_apt install --fix-broken --no-install-recommends --no-remove --allow-change-held-packages
    "$@"
  }
}
