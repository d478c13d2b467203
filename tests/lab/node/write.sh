# shellcheck shell=bash
# Writes the files in a lab's state folder that are meant for users.

# Writes the node list (see lab.sh). Zones and subnets alternate.
write_nodes() {
  local i zones=(a b c) subnet=0
  for ((i = 1; i <= control_planes; i++)); do
    write_node "cp$i" "10.77.$subnet.$((10 + i))" control-plane "${zones[(i - 1) % 3]}" "$subnet"
    subnet=$(((subnet + 1) % subnets))
  done
  for ((i = 1; i <= workers; i++)); do
    write_node "w$i" "10.77.$subnet.$((20 + i))" worker "${zones[(i - 1) % 3]}" "$subnet"
    subnet=$(((subnet + 1) % subnets))
  done
}
write_node() { echo "$*${vms[$1]:+ ${vms[$1]}}"; }

# write_variants NODE=V,…
write_variants() {
  local node names given name known
  known=$(known_variants)
  for node in $(node_names); do
    mkdir -p "$STATE/node/$node"
    : > "$STATE/node/$node/variants"
  done
  for given; do
    [[ $given == *=* ]] || usage_error "--variant is NODE=NAME, not \`$given\`"
    node=${given%%=*} names=${given#*=}
    if [ "$node" = all ]; then node=$(node_names); else need_node "$node"; fi
    for name in ${names//,/ }; do
      grep -qx "${name%%:*}" <<< "$known" || usage_error "no variant \`$name\`; there are: $(xargs <<< "$known")"
      for n in $node; do echo "$name" >> "$STATE/node/$n/variants"; done
    done
  done
}

# The user's key, and host keys per node. They survive `lab wipe`, so known_hosts stays valid.
write_keys() {
  local node kind dir
  ssh-keygen -q -t ed25519 -N '' -C "lab $ID" -f "$STATE/id_ed25519"
  for node in $(node_names); do
    dir=$STATE/node/$node/hostkeys
    mkdir -p "$dir"
    for kind in ed25519 ecdsa; do
      ssh-keygen -q -t "$kind" -N '' -C "root@$node" -f "$dir/ssh_host_${kind}_key"
      echo "$(node_address "$node") $(cut -d' ' -f1,2 "$dir/ssh_host_${kind}_key.pub")" >> "$STATE/known_hosts"
    done
  done
}

login_user() { if grep -qx root-only "$STATE/node/$1/variants"; then echo root; else echo ubuntu; fi; }

write_ssh_config() {
  local node
  for node in $(node_names); do
    cat << S
Host $node $(node_address "$node")
  HostName $(node_address "$node")
  User $(login_user "$node")
S
    # Its emulated CPU is slow, and connections can hang when it reboots.
    if is_vm "$node"; then printf '  ConnectTimeout 60\n  ServerAliveInterval 15\n'; fi
  done > "$STATE/ssh_config"
  cat >> "$STATE/ssh_config" << S
Host *
  IdentityFile $STATE/id_ed25519
  IdentitiesOnly yes
  UserKnownHostsFile $STATE/known_hosts
  GlobalKnownHostsFile /dev/null
  StrictHostKeyChecking yes
  LogLevel ERROR
  ConnectTimeout 10
S
}

# The inventory has only what can't be kbootstrap's default: the lab has its own key and release files. In containers,
# kube-proxy would fail because the kernel's connection table can't be resized in a network namespace, and kubelet 1.35 and
# newer refuses a machine with cgroup v1 unless it's told not to. They also share this machine's disk, where kubelet's limits in percent would
# evict pods and delete images although there is enough space.
write_inventory() {
  local name address role zone
  cat > "$STATE/inventory.toml" << T
[cluster]
name = "$ID"
kubernetes = "$kubernetes"

[ssh]
user = "ubuntu"
key = "$STATE/id_ed25519"
known-hosts = "$STATE/known_hosts"

[repository]
key-fingerprint = "$(cat "$(asset keys)/fingerprint")"

[repository.sha256]
$(releases checksums | while read -r folder; do cat "$folder/lines"; done | sort -u)
T
  if awk 'NF == 5 { found = 1 } END { exit !found }' "$STATE/nodes"; then
    cat >> "$STATE/inventory.toml" << T

[override.kubelet]
failCgroupV1 = false
imageGCHighThresholdPercent = 100
evictionHard = { "memory.available" = "100Mi", "nodefs.available" = "1Gi", "imagefs.available" = "1Gi" }

[override.kube-proxy.conntrack]
maxPerCore = 0
min = 0
T
  fi
  if grep -qE '^cp[0-9]+( [^ ]+){5}' "$STATE/nodes"; then cat "$LAB_DIR/node/vm-leases.toml" >> "$STATE/inventory.toml"; fi
  while read -r name address role zone _; do
    printf '\n[[node]]\nname = "%s"\naddress = "%s"\nrole = "%s"\nzone = "%s"\n' "$name" "$address" "$role" "$zone"
  done < "$STATE/nodes" >> "$STATE/inventory.toml"
}

# process_identity PID: the PID and its start time, because PIDs are reused.
process_identity() { echo "$1 $(awk '{ sub(/.*\) /, ""); print $20 }' "/proc/$1/stat" 2> /dev/null)" | grep -E ' [0-9]'; }
