# Backs up the volumes on this node. kube-volume-backup.service runs it, at the times of kube-volume-backup.timer.
# With the argument `ended`, the script records how it ended.
set -eu
umask 077
export LC_ALL=C
kb_said=${kb_failure%/*}/said

if [ "${1-}" = ended ]; then
  [ "${SERVICE_RESULT-}" != success ] || exit 0
  cat "$kb_said" >&2 2> /dev/null || :
  kb_why=$(tail -n 5 "$kb_said" 2> /dev/null | tr -s '[:space:][:cntrl:]' ' ' | cut -c 1-600)
  printf '%s %s\n' "$(date +%s)" "${kb_why:-it ended by ${SERVICE_RESULT-}}" > "$kb_failure"
  cp "$kb_failure" "$kb_kept_failure" || :
  exit 0
fi

kb_get() { kubectl --kubeconfig /etc/kubernetes/kubelet.conf --cache-dir "${kb_said%/*}" --request-timeout 60s get "$@"; }

# kb_prepare POD: runs the command that this pod of $kb_namespace asks for, if any.
kb_prepare() {
  kb_field() { kb_get pod -n "$kb_namespace" "$1" -o "jsonpath={$2}"; }
  kb_command=$(kb_field "$1" .metadata.annotations.kbootstrap/before-backup) || return
  [ -n "$kb_command" ] || return 0
  kb_container=$(kb_field "$1" .metadata.annotations.kbootstrap/before-backup-container) || return
  [ -n "$kb_container" ] || kb_container=$(kb_field "$1" '.spec.containers[0].name') || return
  # crictl would take a comma for the start of another label, and then find the container of another pod.
  case $kb_container in
    *[!a-z0-9-]*)
      echo "$kb_claim: pod $1 has an invalid name in kbootstrap/before-backup-container" >&2
      return 1
      ;;
  esac
  kb_id=$(crictl ps -q --latest --state Running --label "io.kubernetes.pod.namespace=$kb_namespace" \
    --label "io.kubernetes.pod.name=$1" --label "io.kubernetes.container.name=$kb_container") || return
  kb_answer="its container $kb_container isn't running"
  [ -n "$kb_id" ] && kb_answer=$(crictl --timeout 1h exec --sync --timeout 3600 "$kb_id" sh -c "$kb_command" 2>&1) && return
  printf '%s: the command of pod %s failed: %s\n' "$kb_claim" "$1" "$(printf %s "$kb_answer" | tail -n 2)" >&2
  return 1
}

# Saves one volume. If its pod can't prepare it, the backup could replace a good one, so there is none.
kb_save() {
  # From its parent, because restic refuses an empty snapshot, and stores nothing about the current folder. Of a link, it
  # would only save the link.
  { [ -d "$kb_path" ] && kb_path=$(readlink -f -- "$kb_path") && cd -- "${kb_path%/*}/"; } || {
    echo "$kb_claim: its folder is missing; \`kbootstrap volume restore\` brings it back" >&2
    return 1
  }
  kb_pods=$(kb_get pods -n "$kb_namespace" --field-selector "spec.nodeName=$kb_node,status.phase=Running" \
    -o 'jsonpath={range .items[*]}{.metadata.name} {.spec.volumes[*].persistentVolumeClaim.claimName} {"\n"}{end}') || return
  for kb_pod in $(printf '%s\n' "$kb_pods" | grep -F " $kb_name " | cut -d ' ' -f 1); do
    kb_prepare "$kb_pod" || return
  done
  kb_tags="kbootstrap,claim=$kb_claim,node=$kb_node,capacity=$kb_capacity,class=$kb_class,access=$kb_access"
  kb_tags="$kb_tags,reclaim=$kb_reclaim,kib=$(du -sk --apparent-size "$kb_path" 2> /dev/null | cut -f 1)"
  # Not --one-file-system: on overlays and on subvolumes of btrfs, it leaves out files without a word.
  kb_patiently backup --host "$kb_volume" --tag "$kb_tags" -- "${kb_path##*/}" && return
  kb_errors=$(printf '%s\n' "$kb_answer" | grep '^error' | grep -v 'no such file or directory' | head -n 2)
  # Programs may delete files while they are saved.
  [ "$kb_status:$kb_errors" != 3: ] || return 0
  printf '%s: %s\n' "$kb_claim" "${kb_errors:-$(printf %s "$kb_answer" | tail -n 2)}" >&2
  # restic has saved the other files. That must neither replace a whole backup nor pass for one.
  kb_partial=$(printf '%s\n' "$kb_answer" | sed -n 's/^snapshot \([0-9a-f]*\) saved$/\1/p' | tail -n 1)
  [ -z "$kb_partial" ] || kb_patiently forget "$kb_partial" || echo "backup $kb_partial is incomplete" >&2
  return 1
}

# Whether this volume has its backup for the current period. While one volume fails, each attempt would otherwise add a backup
# of all others, and replace their older ones.
kb_is_saved() {
  [ -s "$kb_saved/$kb_volume" ] && kb_at=$(kb_next_elapse "$kb_calendar" "$(cat "$kb_saved/$kb_volume")") && [ "$kb_at" -gt "$kb_now" ]
}

# kb_tidy ARGUMENT…: runs restic, unless another node uses the repository. The last one to finish does this for all.
kb_tidy() {
  kb_unlocked "$@" || return 1
  [ "$kb_status" = 0 ] && return
  printf "can't delete old backups: %s\n" "$(printf %s "$kb_answer" | tail -n 2)" >&2
  exit 1
}

exec 2> "$kb_said"
kb_now=$(date +%s) kb_count=0 kb_result=0
mkdir -p "$kb_saved"
echo "$kb_now it was interrupted" > "$kb_started"
sync -d "$kb_started"
kb_list='{.status.phase} {.metadata.annotations.pv\.kubernetes\.io/provisioned-by}'
kb_list="$kb_list {.spec.nodeAffinity.required.nodeSelectorTerms[*].matchExpressions[*].values[*]}"
kb_list="$kb_list|{.metadata.name}|{.spec.claimRef.namespace}|{.spec.claimRef.name}|{.spec.capacity.storage}"
kb_list="$kb_list|{.spec.storageClassName}|{.spec.accessModes[0]}|{.spec.persistentVolumeReclaimPolicy}|{.spec.local.path}"
until kb_get persistentvolumes -o "jsonpath={range .items[*]}$kb_list{\"\\n\"}{end}" > "${kb_said%/*}/volumes"; do
  # `up` starts the timer minutes before it applies local-storage, which allows nodes to list volumes.
  grep -qF '(Forbidden)' "$kb_said" || exit 1
  [ -n "$(find "$kb_timer" -mmin -30)" ] || exit 1
  sleep 10
  exec 2> "$kb_said"
done
while IFS='|' read -r kb_kind kb_volume kb_namespace kb_name kb_capacity kb_class kb_access kb_reclaim kb_path <&3; do
  if [ "$kb_kind" != "Bound $kb_provisioner $kb_node" ] || [ -z "$kb_path" ]; then continue; fi
  kb_claim=$kb_namespace/$kb_name
  case " $kb_except " in *" $kb_namespace "* | *" $kb_claim "*) continue ;; esac
  [ "$kb_count" != 0 ] || kb_open
  kb_count=$((kb_count + 1))
  if kb_is_saved; then continue; fi
  if (kb_save); then echo "$kb_now" > "$kb_saved/$kb_volume"; else kb_result=1; fi
done 3< "${kb_said%/*}/volumes"

# Each volume keeps its own newest backups, so a new and empty one never replaces those of a claim's earlier volume.
# Freeing the space downloads data, so that happens once a day.
kb_pruned=${kb_good%/*}/last-prune
if [ "$kb_count" != 0 ] && kb_tidy forget --tag kbootstrap --group-by host --keep-last "$kb_keep" &&
  [ -z "$(find "$kb_pruned" -mmin -1380 2> /dev/null)" ] && kb_tidy prune; then
  touch "$kb_pruned"
fi
[ "$kb_result" = 0 ] || exit 1
echo "$kb_now $kb_count" > "$kb_good.new"
mv -T "$kb_good.new" "$kb_good"
rm -rf "$kb_failure" "$kb_kept_failure" "$kb_started" "$kb_saved"
