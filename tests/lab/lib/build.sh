# shellcheck shell=bash
# Sourced after assets.sh: builds assets, several at once, so that one compiles while another downloads.

# By process ID: the recipes that are running, their locks, and when they began.
declare -gA BUILDING=() BUILD_LOCK=() BUILD_START=()

# make_keys: creates the keys. All digests that depend on them change, so they are computed again.
make_keys() {
  take_lock "$LAB_CACHE/lock/keys"
  if [ "$(asset_digest keys)" = none ]; then
    local folder=$LAB_CACHE/keys.tmp
    rm -rf "$folder"
    start_recipe keys "$folder"
    wait $! || die "could not make the lab's keys: $LAB_CACHE/log/keys.log"
    mv "$folder" "$LAB_CACHE/keys-$(tr A-F a-f < "$folder/fingerprint" | cut -c1-12)"
  fi
  drop_lock
  read_assets
}

# build_assets NAME…: each name comes after those that it needs. If another process is building one, this one waits for it.
build_assets() {
  local waiting=("$@") total=$# finished=0 name later
  while ((${#waiting[@]} + ${#BUILDING[@]} > 0)); do
    later=()
    for name in "${waiting[@]}"; do start_build "$name" || later+=("$name"); done
    waiting=("${later[@]}")
    if ((${#BUILDING[@]} > 0)); then
      finish_build "[$((++finished))/$total]"
    elif ((${#waiting[@]} > 0)); then
      take_lock "$LAB_CACHE/lock/${waiting[0]}" "another \`lab assets\` is building ${ASSET_TITLE[${waiting[0]}]}; waiting for it"
      drop_lock
    fi
  done
}

# start_build NAME: fails if the asset has to wait.
start_build() {
  local name=$1 need lock
  ! is_built "$name" || return 0
  # A Go compiler can take 3 GiB.
  ((${#BUILDING[@]} < 3)) || return 1
  for need in ${ASSET_NEEDS[$name]}; do is_built "$need" || return 1; done
  exec {lock}> "$LAB_CACHE/lock/$name"
  if ! flock -n "$lock" || is_built "$name"; then
    exec {lock}>&-
    is_built "$name"
    return
  fi
  need_space
  # Delete what an interrupted build has left. It had its own mount namespace, so nothing is mounted there.
  rm -rf "$LAB_CACHE/$name"-*.tmp
  start_recipe "$name" "$LAB_CACHE/$name-${ASSET_DIGEST[$name]}.tmp"
  BUILDING[$!]=$name BUILD_LOCK[$!]=$lock BUILD_START[$!]=$SECONDS
}

# finish_build POSITION: waits for the next recipe that ends.
finish_build() {
  local pid
  # Not `wait -n`, which overlooks a process that has ended before the call.
  until pid=$(ended_build); do sleep 0.3; done
  local name=${BUILDING[$pid]} lock=${BUILD_LOCK[$pid]}
  local folder=$LAB_CACHE/$name-${ASSET_DIGEST[$name]} log=$LAB_CACHE/log/$name.log
  unset "BUILDING[$pid]"
  if ! wait "$pid"; then
    tail -n 20 "$log" | sed 's/^/    /' >&2
    die "could not build ${ASSET_TITLE[$name]}; the whole log: $log"
  fi
  sync -f "$folder.tmp"
  mv "$folder.tmp" "$folder"
  remove_old "$name"
  # Recipes that started later have inherited the file, so closing it wouldn't release the lock.
  flock -u "$lock"
  exec {lock}>&-
  say "$1 ${ASSET_TITLE[$name]}: $(duration $((SECONDS - BUILD_START[$pid])))"
}

ended_build() {
  local pid
  for pid in "${!BUILDING[@]}"; do
    [ -d "/proc/$pid" ] || { echo "$pid"; return; }
  done
  return 1
}

# start_recipe NAME FOLDER: runs the recipe in the background, with its own mounts and processes, which always end with this
# process. So an interrupted build leaves only its folder. The recipe finds the assets that it needs in ASSET_NAME.
start_recipe() {
  local variables=(LAB_CACHE="$LAB_CACHE" OUT="$2") need recipe
  for need in ${ASSET_NEEDS[$1]}; do
    variables+=("ASSET_$(tr a-z.- A-Z__ <<< "$need")=$LAB_CACHE/$need-${ASSET_DIGEST[$need]}")
  done
  read -ra recipe <<< "${ASSET_RECIPE[$1]}"
  mkdir -p "$2" "$LAB_CACHE/log"
  env "${variables[@]}" setpriv --pdeathsig KILL unshare --mount --propagation private --pid --mount-proc --fork --kill-child \
    bash -euo pipefail "$LAB_DIR/assets/${recipe[0]}.sh" "${recipe[@]:1}" > "$LAB_CACHE/log/$1.log" 2>&1 < /dev/null &
}

interrupted() {
  say ""
  say "lab: interrupted; the next \`lab assets\` continues from here"
  exit "$1"
}

# A running lab may still use older versions of an asset. So keep two versions, and all that are mounted or that the
# configuration of a service names.
remove_old() {
  local old
  # shellcheck disable=SC2012  # names here are our own
  ls -dt "$LAB_CACHE/$1"-???????????? 2> /dev/null | tail -n +3 | while read -r old; do
    grep -qF "$old" /proc/mounts && continue
    grep -rqsF "$old" /var/lib/kbootstrap-lab/*/services/*.{yml,conf} && continue
    rm -rf "$old"
  done
}

# The tests' assets take about 10 GiB with Go's build cache. Existing files count.
need_space() {
  local free used
  mkdir -p "$LAB_CACHE"
  free=$(df -Pk "$LAB_CACHE" | awk 'NR == 2 { print int($4 / 1048576) }')
  ((free < 12)) || return 0
  used=$(du -sk "$LAB_CACHE" 2> /dev/null | awk '{ print int($1 / 1048576) }')
  ((free + used >= 12 && free >= 2)) || die "too little disk space: $LAB_CACHE needs 12 GiB in all (used $used, free $free)"
}
