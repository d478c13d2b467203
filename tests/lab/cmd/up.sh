#!/bin/bash
# summary: Boot bare nodes in an isolated network, and write an inventory for them
. "$(dirname "$0")/../lib/common.sh"
. "$LAB_DIR/lib/assets.sh"
. "$LAB_DIR/lib/host.sh"
. "$LAB_DIR/node/lab.sh"
. "$LAB_DIR/node/write.sh"
. "$LAB_DIR/node/balancer.sh"
. "$LAB_DIR/node/down.sh"
. "$LAB_DIR/node/save.sh"
. "$LAB_DIR/node/variants.sh"

help() {
  cat << 'HELP'
Usage: lab up [OPTION…]

Boots the nodes cp1… and w1…, and waits for SSH. If the lab's assets don't exist yet, it builds them first.

  --control-planes N    number of control planes (default 3)
  --workers N           number of workers (default 2)
  --id NAME             name of the lab (default "lab"); several labs can run side by side
  --variant NODE=V,…    make a node different (see below); NODE can be `all`; repeatable
  --vm NODE[=ubuntu]    run a node as a VM with cgroup v2 and 2 GiB of memory; repeatable. It has Debian 13, or with
                        =ubuntu an imitation of Ubuntu 24.04
  --subnets N           1, or 2 to put every second node into a second, routed subnet (default 1)
  --strict-sources      drop packets that don't have the sending node's source address, as clouds do
  --dual-stack          give each node an IPv6 address, too: 10.77.0.11 gets fd00:77:1::11; not for VMs
  --load-balancer       run HAProxy at api.lab.test:6443 for the API servers
  --debian-containerd   serve only Debian's containerd 1.6, and not also 2.2, which the lab has to compile
  --disk SIZE           size of each node's disk (default 20G); only used blocks take up space
  --restore NAME        boot from disks that `lab save NAME` saved, with the nodes of that lab
  --kubernetes VERSION  version in the inventory (default 1.30.3)
  --owner PID           let `lab down --orphans` delete the lab when this process has ended

Variants:
HELP
  summarize_variants
}

control_planes=3 workers=2 subnets=1 strict=0 dual_stack=0 balancer=0 disk=20G restore='' kubernetes=1.30.3 owner='' variants=()
www=www
declare -A vms=()
parse_id "$@"
set -- "${ARGS[@]}"
value() { [ $# -ge 2 ] || usage_error "$1 needs a value (\`lab up --help\`)"; echo "$2"; }
number() { [[ $2 =~ ^[0-9]{1,2}$ ]] || usage_error "$1 is a number from 0 to 99, not \`$2\`"; }
while [ $# -gt 0 ]; do
  case $1 in *=*) option=${1%%=*} rest=${1#*=}; shift; set -- "$option" "$rest" "$@" ;; esac
  case $1 in
    --strict-sources) strict=1; shift; continue ;;
    --dual-stack) dual_stack=1; shift; continue ;;
    --load-balancer) balancer=1; shift; continue ;;
    --debian-containerd) www="www-debian"; shift; continue ;;
    --control-planes) control_planes=$(value "$@"); number "$1" "$control_planes" ;;
    --workers) workers=$(value "$@"); number "$1" "$workers" ;;
    --subnets) subnets=$(value "$@") ;;
    --disk) disk=$(value "$@") ;;
    --restore) restore=$(value "$@") ;;
    --kubernetes) kubernetes=$(value "$@") ;;
    --owner) owner=$(value "$@") ;;
    --variant) variants+=("$(value "$@")") ;;
    --vm)
      vm=$(value "$@")
      case $vm in
        *=ubuntu) vms[${vm%=*}]="vm-ubuntu" ;;
        *=*) usage_error "\`--vm NODE=ubuntu\` or \`--vm NODE\`, not \`$vm\`" ;;
        *) vms[$vm]=vm ;;
      esac
      ;;
    *) usage_error "no option \`$1\` (\`lab up --help\`)" ;;
  esac
  shift 2
done
[[ $subnets =~ ^[12]$ ]] || usage_error "--subnets is 1 or 2, not \`$subnets\`"
[[ $disk =~ ^[0-9]+[MG]$ ]] || usage_error "--disk is a size like 20G, not \`$disk\`"
[[ -z $owner || $owner =~ ^[0-9]+$ ]] || usage_error "--owner is a process ID, not \`$owner\`"
((dual_stack == 0 || ${#vms[@]} == 0)) || usage_error "--dual-stack doesn't work with --vm"
((control_planes + workers > 0)) || usage_error "a lab needs at least one node"
# Control planes have the addresses .11 to .20, workers .21 and up.
((control_planes <= 9)) || usage_error "at most 9 control planes"
nodes=$(write_nodes | cut -d' ' -f1 | xargs)
for node in "${!vms[@]}"; do
  [[ " $nodes " == *" $node "* ]] || usage_error "lab \`$ID\` has no node \`$node\`; it has $nodes"
done

need_root
need_host
if [ -n "$restore" ]; then
  ((${#variants[@]} + ${#vms[@]} == 0)) || usage_error "--variant and --vm don't work with --restore: saved nodes stay what they are"
  need_save "$restore"
  read -r subnets strict dual_stack balancer < "$(save_folder "$restore")/shape"
  while read -r node vm; do vms[$node]=$vm; done < <(awk 'NF > 5 { print $1, $6 }' "$(save_folder "$restore")/nodes")
fi
if [ "$balancer" = 1 ]; then LAB_TOOLS+=(haproxy:haproxy); fi
# Only what this cluster needs. The lab also serves other releases of Kubernetes that exist.
read_assets
release=release-$kubernetes
[ -n "${ASSET_DIGEST[$release]-}" ] || release=release-${kubernetes%.*}
assets=(tls root "$www" images "$release")
if [ ${#vms[@]} -gt 0 ]; then
  LAB_TOOLS+=(qemu-system-x86_64:qemu-system-x86)
  assets+=("${vms[@]}")
fi
need_host_tools "${LAB_TOOLS[@]}"
prepare_kernel
bash "$LAB_DIR/cmd/assets.sh" --quiet "${assets[@]}"

start=$EPOCHREALTIME
mkdir -p "$LAB_STATE_ROOT"
making=0
trap 'rc=$?; trap - EXIT; [ "$rc" = 0 ] || [ "$making" = 0 ] || take_down; lab_exists || rm -f "$LAB_STATE_ROOT/.lock-$ID"; exit "$rc"' EXIT
lock_lab
if lab_is_up; then die "lab \`$ID\` is up already: delete it with \`lab down --id $ID\`, or choose another --id"; fi
if lab_exists; then
  say "Removing lab \`$ID\`, which an interrupted \`lab up\` has left"
  take_down
fi
free=$(df -Pm "$LAB_STATE_ROOT" | awk 'NR == 2 { print $4 }')
((free >= 1024 * (control_planes + workers + 1))) \
  || die "too little disk space: $LAB_STATE_ROOT has $free MiB free, $((control_planes + workers)) nodes need $((1024 * (control_planes + workers + 1)))"

# From here on, nothing may be left behind. This command joins the lab's cgroup, so it ends if someone else deletes the lab.
making=1
trap 'exit 130' INT
trap 'exit 143' TERM HUP
# Create the folder first, with this process's ID: `down --orphans` uses it to find what a killed `up` has left.
mkdir -p "$STATE"
echo $$ > "$STATE/up.pid"
mkdir -p "$STATE/node"
chmod 755 "$STATE"
cgroup_enter tool
if [ -n "$owner" ]; then process_identity "$owner" > "$STATE/owner" || die "--owner $owner: there is no such process"; fi

if [ -n "$restore" ]; then
  cp "$(save_folder "$restore")"/{nodes,shape} "$STATE/"
  restore_disks "$restore"
else
  write_nodes > "$STATE/nodes"
  echo "$subnets $strict $dual_stack $balancer" > "$STATE/shape"
  write_variants "${variants[@]}"
fi
asset root > "$STATE/root"
for vm in "${vms[@]}"; do asset "$vm" > "$STATE/$vm"; done
write_keys
write_ssh_config
echo nameserver 10.77.0.1 > "$STATE/resolv.conf"
write_inventory
network_make "$subnets" "$strict" "$dual_stack"
services_start "$www"
# Another patch of the same minor version would hide these packages.
if [ "$release" = "release-$kubernetes" ]; then ln -s "$(asset "$release")/pkgs/core:" "$STATE/www/core:"; fi
if [ "$balancer" = 1 ]; then balancer_start; fi
for node in $(node_names); do
  [ -n "$restore" ] || disk_make "$node" "$disk"
  boot "$node"
done
# shellcheck disable=SC2046
wait_for_ssh $(node_names)
touch "$STATE/ready"

say "Lab \`$ID\` is up: $(node_names | wc -l) nodes accept SSH after $(seconds_since "$start") s"
[ "$ID" = lab ] && id_option='' || id_option=" --id $ID"
say "  inventory: $STATE/inventory.toml
  lab ssh$id_option $(node_names | head -n 1)          open a shell on a node
  lab run$id_option COMMAND…    run a command in the lab's network
  lab down$id_option            delete the lab"
