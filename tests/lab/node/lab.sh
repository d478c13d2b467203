# shellcheck shell=bash
# Sourced after lib/common.sh. A lab's names, state folder, nodes and lock. Everything that belongs to a lab has its ID in
# its name: namespaces kblab-ID and kblab-ID-NODE, cgroups kblab-ID/…, links ID-NODE.

LAB_STATE_ROOT=${KBOOTSTRAP_LAB_STATE:-/var/lib/kbootstrap-lab}
NODE_DIR=$LAB_DIR/node
TOPIC_FILES=(cgroup network services disk boot)
for topic in "${TOPIC_FILES[@]}"; do
  # shellcheck source=/dev/null
  . "$NODE_DIR/$topic.sh"
done

# use_lab ID: sets the variables that everything else uses. Changes nothing.
use_lab() {
  # A link name has at most 15 characters. This leaves five for "-cp10".
  [[ $1 =~ ^[a-z][a-z0-9]{0,9}$ ]] || usage_error "\`$1\` isn't a valid lab ID: use one lowercase letter and up to nine lowercase letters or digits"
  ID=$1
  STATE=$LAB_STATE_ROOT/$ID
  NETNS=kblab-$ID
  CGROUP=kblab-$ID
}

# parse_id ARGS…: reads `--id NAME` and `--help` anywhere before `--`, and leaves the rest in ARGS. Callers must define
# help(). --id defaults to KBOOTSTRAP_LAB_ID, then "lab".
parse_id() {
  local id=${KBOOTSTRAP_LAB_ID:-lab}
  ARGS=()
  while [ $# -gt 0 ]; do
    case $1 in
      -h | --help) help; exit 0 ;;
      --id) [ $# -ge 2 ] || usage_error "--id needs a name"; id=$2; shift 2 ;;
      --id=*) id=${1#--id=}; shift ;;
      --) ARGS+=("$@"); break ;;
      *) ARGS+=("$1"); shift ;;
    esac
  done
  use_lab "$id"
}

# parse_id_first ARGS…: like parse_id, for commands that pass their other arguments on (ssh, run).
parse_id_first() {
  local id=${KBOOTSTRAP_LAB_ID:-lab}
  case ${1-} in
    -h | --help) help; exit 0 ;;
    --id) [ $# -ge 2 ] || usage_error "--id needs a name"; id=$2; shift 2 ;;
    --id=*) id=${1#--id=}; shift ;;
  esac
  [ "${1-}" != -- ] || shift
  use_lab "$id"
  ARGS=("$@")
}

lab_is_up() { [ -f "$STATE/ready" ]; }
need_lab() { lab_is_up || die "lab \`$ID\` is not up (\`lab up --id $ID\`; \`lab ls\` lists running labs)"; }

# Whether anything with this ID exists, complete or not.
lab_exists() {
  [ -d "$STATE" ] || cgroup_exists || [ -e "/run/netns/$NETNS" ]
}

# STATE/nodes has a line "NAME ADDRESS ROLE ZONE SUBNET" per node. If it's a VM, the asset with its disk follows.
# STATE/node/NAME/variants has the variants of a node.
node_names() { cut -d' ' -f1 "$STATE/nodes"; }
node_field() { awk -v n="$1" -v f="$2" '$1 == n { print $f; found = 1 } END { exit !found }' "$STATE/nodes"; }
node_address() { node_field "$1" 2; }
node_address6() { node_address "$1" | awk -F . '{ print "fd00:77:" $3 + 1 "::" $4 }'; }
is_vm() { [ -n "$(node_field "$1" 6)" ]; }

need_node() {
  [ -n "${1-}" ] || usage_error "which node? One of: $(node_names | xargs)"
  node_field "$1" 1 > /dev/null || usage_error "lab \`$ID\` has no node \`$1\`; it has $(node_names | xargs)"
}

need_nodes() {
  local node
  [ $# -gt 0 ] || need_node ""
  for node; do need_node "$node"; done
}

need_other() {
  need_node "$2"
  [ "$1" != "$2" ] || usage_error "$1 cannot be cut from itself"
}

# For commands that need a node's processes or mounts on this machine.
need_container() { ! is_vm "$1" || die "$1 is a VM, and this works only for containers; use \`lab ssh --id $ID $1\`"; }

need_power() { node_runs "$1" || die "node $1 is off (\`lab start --id $ID $1\`)"; }

# Only one command changes a lab at a time. It runs in the lab's cgroup, so that `down` ends it too.
begin_change() {
  need_root
  need_lab
  lock_lab
  cgroup_enter tool
}

lock_lab() { take_lock "$LAB_STATE_ROOT/.lock-$ID" "another command is using lab \`$ID\`; waiting for it"; }

# Long-running processes must not inherit the lock.
unlocked() { if [ -n "${LOCK_FD-}" ]; then "$@" {LOCK_FD}>&-; else "$@"; fi; }

in_lab() { ip netns exec "$NETNS" "$@"; }

seconds_since() { awk -v a="$1" -v b="$EPOCHREALTIME" 'BEGIN { printf "%.1f", b - a }'; }
