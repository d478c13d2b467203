# Makes this machine's etcd member the only one of a new etcd, with the data that it has. Works on a copy, and keeps another.
# The generated function kb_from_snapshot replaces the member's data by the snapshot in $kb_work.
kb_find_credentials
# An IPv6 address in brackets would be a pattern.
set -f
for kb_url in "$kb_own_member" $kb_other_urls; do
  # A member that has lost its data and runs alone has a quorum too, but doesn't list this one.
  case $(kb_agreed "$kb_url") in
    *"\"$kb_peer\""*)
      echo "etcd at $kb_url has a quorum; nothing was changed" >&2
      exit 1
      ;;
  esac
done
[ -d "$kb_data/member/wal" ] || {
  echo "$kb_data has no data; nothing was changed" >&2
  exit 1
}

# Whatever happens, the member starts again: with the old data or with the new.
kb_alone=''
kb_finish() {
  [ -z "$kb_alone" ] || kb_stop_alone
  rm -rf "$kb_work"
  if [ "$kb_layout" = stacked ]; then
    kb_unmount_image
    systemctl start kubelet.service
  else
    systemctl start --no-block "$kb_service"
  fi
}
# These are the programs that wrote the data, whatever version the inventory has.
if [ "$kb_layout" = stacked ]; then
  kb_mount_image "$(sed -n 's/^[ -]*image: //p' "$kb_manifest")"
  kb_bin=$kb_root/usr/local/bin
  trap kb_finish EXIT
  systemctl stop kubelet.service
  for kb_container in $(crictl ps -q --name '^etcd$'); do crictl stop -t 30 "$kb_container" > /dev/null; done
else
  # shellcheck disable=SC2034 # kb_tool reads it.
  kb_bin=$(sed -n 's|^ExecStart=\(.*\)/etcd\( .*\)\{0,1\}$|\1|p' "$kb_service_file")
  trap kb_finish EXIT
  systemctl stop "$kb_service"
fi
kb_new_aside -etcd
cp -a "$kb_data/member" "$kb_aside/"
find "$kb_aside" -exec sync -d {} +
rm -rf "$kb_work"
mkdir -m 700 "$kb_work"
cp -a "$kb_data/member" "$kb_work/"

# The newest writes may be only in the log, which etcd itself has to apply.
kb_start_alone "$kb_work" --force-new-cluster
kb_quietly kb_ctl alarm disarm
kb_ctl get --keys-only /registry/configmaps/kube-system/kubeadm-config | grep -q . || {
  echo "the data in $kb_data isn't that of a cluster; nothing was changed" >&2
  exit 1
}
kb_quietly kb_ctl --command-timeout 10m snapshot save "$kb_work/etcd.db"
kb_stop_alone
kb_alone=''
rm -rf "$kb_work/member"
kb_from_snapshot

trap - EXIT
kb_finish
kb_until 180 1 kb_agreed "$kb_own_member" > /dev/null || {
  echo "etcd doesn't start with the recovered data: 'kbootstrap status' shows why" >&2
  exit 1
}
