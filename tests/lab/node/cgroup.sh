# shellcheck shell=bash
# Cgroups. They are used to find, freeze and kill a lab's processes: PIDs can be reused and parents can end, but a
# process never leaves its cgroup by itself. There is one child per node, and the children services, tool (the lab's own
# commands) and run. With cgroup v1, each controller has a hierarchy of its own, and with v2 there is only one.

if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
  CGROUP_V2=1 HIERARCHIES=(/sys/fs/cgroup) PIDS=/sys/fs/cgroup FREEZER=/sys/fs/cgroup
  FREEZER_FILE=cgroup.freeze FROZEN=1 THAWED=0
else
  CGROUP_V2=0 HIERARCHIES=() PIDS=/sys/fs/cgroup/pids FREEZER=/sys/fs/cgroup/freezer
  FREEZER_FILE=freezer.state FROZEN=FROZEN THAWED=THAWED
  for c in /sys/fs/cgroup/*; do [ ! -f "$c/cgroup.procs" ] || HIERARCHIES+=("$c"); done
fi

cgroup_exists() {
  local c
  for c in "${HIERARCHIES[@]}"; do [ ! -d "$c/$CGROUP" ] || return 0; done
  return 1
}

# cgroup_make NAME: creates the cgroup with all controllers, because a node needs them to boot.
cgroup_make() {
  local c f controller
  for c in "${HIERARCHIES[@]}"; do
    mkdir -p "$c/$CGROUP/$1"
    if ((CGROUP_V2)); then
      # A cgroup has only the controllers that each of its parents hands down.
      for controller in $(< "$c/cgroup.controllers"); do
        for f in "$c"{,"/$CGROUP"}/cgroup.subtree_control; do
          echo "+$controller" > "$f" || die "can't turn on the cgroup controller $controller in $f"
        done
      done
    elif [ -e "$c/cpuset.cpus" ]; then
      # A new cpuset is empty. It needs CPUs and memory before a process can join.
      for f in cpuset.cpus cpuset.mems; do
        cat "$c/$f" > "$c/$CGROUP/$f"
        cat "$c/$f" > "$c/$CGROUP/$1/$f"
      done
    fi
  done
}

# cgroup_join NAME PID
cgroup_join() {
  local c
  for c in "${HIERARCHIES[@]}"; do echo "$2" > "$c/$CGROUP/$1/cgroup.procs"; done
}

# cgroup_enter NAME: moves this command into the lab, so that it ends with the lab.
cgroup_enter() {
  local c
  for c in "$PIDS" "$FREEZER"; do
    mkdir -p "$c/$CGROUP/$1"
    echo $$ > "$c/$CGROUP/$1/cgroup.procs"
  done
}

# cgroup_leave: moves this command out of the lab, if it's in it.
cgroup_leave() {
  local c
  for c in "${HIERARCHIES[@]}"; do
    if grep -qsx "$$" "$c/$CGROUP"/*/cgroup.procs; then echo $$ > "$c/cgroup.procs"; fi
  done
}

# cgroup_pids [NAME]: all processes of the lab or of one child, except this one, which may be in `run` or `tool`.
cgroup_pids() {
  find "$PIDS/$CGROUP${1:+/$1}" -name cgroup.procs -exec cat {} + 2> /dev/null | grep -vx "$$" | sort -u || true
}

cgroup_is_frozen() { [ "$(< "$FREEZER/$CGROUP/$1/$FREEZER_FILE")" != "$THAWED" ]; }

# cgroup_freeze NAME: returns when all processes have stopped.
cgroup_freeze() {
  local folder=$FREEZER/$CGROUP/$1
  for _ in {1..100}; do
    echo "$FROZEN" > "$folder/$FREEZER_FILE"
    ! grep -qsxE 'FROZEN|frozen 1' "$folder"/{freezer.state,cgroup.events} || return 0
    sleep 0.02
  done
  die "some processes of node $1 don't freeze"
}

cgroup_thaw() { echo "$THAWED" > "$FREEZER/$CGROUP/$1/$FREEZER_FILE"; }

# cgroup_kill [NAME]: kills all processes. Repeats until none is left, because new ones may start in between.
cgroup_kill() {
  local pids
  for _ in {1..200}; do
    pids=$(cgroup_pids "${1-}")
    [ -n "$pids" ] || return 0
    # shellcheck disable=SC2086
    kill -9 $pids 2> /dev/null || true
    # With v1, frozen processes die only when they are thawed. Thaw them after the signal, so that they do nothing else. It's
    # fine if cgroups disappear during the search.
    find "$FREEZER/$CGROUP${1:+/$1}" -name freezer.state 2> /dev/null | while read -r file; do
      echo THAWED > "$file" 2> /dev/null || true
    done || true
    sleep 0.02
  done
  die "these processes of lab \`$ID\` don't end: $(xargs <<< "$pids")"
}

# cgroup_remove [NAME]
cgroup_remove() {
  local c folder
  for c in "${HIERARCHIES[@]}"; do
    folder=$c/$CGROUP${1:+/$1}
    # A process that has just ended keeps its cgroup for a moment.
    for _ in {1..50}; do
      [ -d "$folder" ] || continue 2
      find "$folder" -depth -type d -exec rmdir {} + 2> /dev/null || sleep 0.02
    done
    warn "the cgroup $folder is still in use"
  done
}
