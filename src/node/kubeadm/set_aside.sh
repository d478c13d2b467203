# Resets a node without deleting anything: stops its pods, and moves the files of kubeadm, kubelet and etcd to a new
# folder. $kb_layout is the kind of etcd member that is stopped, or empty if one runs as a service and should continue.
#
# The generated function kb_end_etcd_service stops a member that runs as a service and moves its data to $kb_aside/etcd.
kb_new_aside
mkdir -m 700 "$kb_aside/etcd" "$kb_aside/kubelet"
systemctl stop kubelet.service || :
for kb_pod in $(crictl pods -q); do crictl -t 60s rmp -f "$kb_pod" > /dev/null; done

case $kb_layout in
  stacked)
    kb_move_member "$kb_stacked_data" "$kb_aside/etcd"
    # During a conversion to a service, a cluster has members of both kinds, and a machine may have data of both.
    if [ -d "$kb_service_data" ]; then
      kb_whole_aside=$kb_aside
      kb_aside=$kb_aside/service
      mkdir -m 700 "$kb_aside"
      kb_end_etcd_service
      kb_aside=$kb_whole_aside
    fi
    ;;
  service) kb_end_etcd_service ;;
esac

if [ -d /etc/kubernetes ]; then
  cp -a /etc/kubernetes "$kb_aside/kubernetes"
  rm -rf /etc/kubernetes/*.conf /etc/kubernetes/manifests /etc/kubernetes/tmp /etc/kubernetes/pki "$kb_kept_manifest"
  for kb_file in $kb_kept_pki; do
    if [ -e "$kb_aside/kubernetes/pki/$kb_file" ]; then
      # shellcheck disable=SC2174 # The parent folder is named too.
      mkdir -p -m 755 /etc/kubernetes/pki /etc/kubernetes/pki/etcd
      mkdir -p "/etc/kubernetes/pki/$(dirname "$kb_file")"
      cp -p "$kb_aside/kubernetes/pki/$kb_file" "/etc/kubernetes/pki/$kb_file"
    fi
  done
fi

# If etcd runs as a service, its CA's key is in another folder. It's moved to where it would be otherwise.
if [ -e "$kb_apart_key" ]; then
  # shellcheck disable=SC2174 # The parent folders are in $kb_aside, which is private.
  mkdir -p -m 700 "$kb_aside/kubernetes/pki/etcd"
  mv -f "$kb_apart_key" "$kb_aside/kubernetes/pki/etcd/ca.key"
fi

kb_unmount_below /var/lib/kubelet
if [ -d /var/lib/kubelet ]; then
  find /var/lib/kubelet/ -mindepth 1 -maxdepth 1 ! -name lost+found -exec mv -t "$kb_aside/kubelet" {} +
fi
rm -rf /var/lib/kbootstrap/stamps/kubelet.service /var/lib/kbootstrap/stamps/kubelet-restart-due \
  /var/lib/kbootstrap/manifests
