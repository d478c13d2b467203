# Converts this machine's etcd member from a static pod to a service, from whatever state an earlier attempt left.
#
# Until the data belongs to the service, a failure puts the static pod's manifest back. After that the conversion can
# only go forward, with the same script. The manifest is kept next to its folder until the member is healthy.
#
# $kb_others_run is true if all other members must be healthy afterwards too, and false if the API is down. Generated
# functions: kb_move_ca_key moves the key of etcd's CA to where the service layout has it, and kb_server_healthy tells
# whether the API server reports itself healthy.

# Checks before anything changes.
if [ -e "$kb_manifest" ] && [ -e "$kb_service_data/member" ]; then
  echo "there is a static pod of etcd, but $kb_service_data also has a member's data; nothing was changed" >&2
  exit 1
fi
if [ ! -e "$kb_service_data/member" ] && [ ! -e "$kb_pod_data/member" ]; then
  echo "neither $kb_pod_data nor $kb_service_data has a member's data; nothing was changed" >&2
  exit 1
fi
kb_as_member() { setpriv --reuid="$kb_service_user" --regid="$kb_service_user" --clear-groups -- "$@"; }
kb_as_member "$kb_programs/etcd" --version > /dev/null
kb_as_member test -r "$kb_service_pki/member.key" || {
  echo 'the etcd service cannot read its key; nothing was changed' >&2
  exit 1
}

# Stops the static pod and moves its data to the service: with a rename if both folders are on the same file system,
# otherwise with a copy that is used only once it's complete.
kb_undo() {
  kb_code=$?
  if [ ! -e "$kb_service_data/member" ] && [ -e "$kb_kept_manifest" ] && [ ! -e "$kb_manifest" ]; then
    rm -rf "$kb_service_data/member.part"
    mv -fT "$kb_kept_manifest" "$kb_manifest"
    echo 'etcd continues as a static pod, as before' >&2
  fi
  exit "$kb_code"
}
kb_pod_stopped() {
  kb_pod=$(crictl ps -q --label io.kubernetes.pod.namespace=kube-system --name '^etcd$') && [ -z "$kb_pod" ]
}
if [ ! -e "$kb_service_data/member" ]; then
  kb_etcd_guard
  trap kb_undo EXIT
  if [ -e "$kb_manifest" ]; then mv -fT "$kb_manifest" "$kb_kept_manifest"; fi
  # kubelet notices within seconds that a manifest is gone, and gives the pod 30 s to stop.
  kb_until 90 1 kb_pod_stopped || {
    echo 'the static pod of etcd does not stop: check that kubelet is running' >&2
    exit 1
  }
  rm -rf "$kb_service_data/member.part"
  if [ "$(stat -L -c '%d %m' "$kb_pod_data")" = "$(stat -L -c '%d %m' "$kb_service_data")" ]; then
    mv -T "$kb_pod_data/member" "$kb_service_data/member"
  else
    cp -a "$kb_pod_data/member" "$kb_service_data/member.part"
    diff -r "$kb_pod_data/member" "$kb_service_data/member.part" > /dev/null || {
      echo "the copy of $kb_pod_data differs from it" >&2
      exit 1
    }
    sync -f "$kb_service_data"
    mv -T "$kb_service_data/member.part" "$kb_service_data/member"
  fi
  sync -f "$kb_service_data"
  trap - EXIT
fi
chown -R "$kb_service_user:$kb_service_user" "$kb_service_data/"
chmod 700 "$kb_service_data"

# Starts the service, or restarts it if its unit file has changed.
kb_old_unit=$(cat "$kb_service_file" 2> /dev/null) || :
kb_seal
kb_put_unit
if [ "$kb_old_unit" != "$(cat "$kb_service_file")" ] || ! systemctl -q is-active "$kb_service"; then
  kb_etcd_guard
  systemctl restart --no-block "$kb_service"
fi
# A member first reads all of its data.
kb_await_member 180 'etcd did not start as a service'
if [ "$kb_others_run" = true ]; then kb_settle || exit 1; fi

# kubelet restarts an API server that found no etcd only after some minutes, unless kubelet itself has just started.
[ -n "$(crictl ps -q --name '^kube-apiserver$')" ] || systemctl restart kubelet.service

# Moves aside what the static pod left: the certificates that only the pod and its health checks used, and its manifest.
# The manifest is last, because it marks the conversion as unfinished. The API server's client certificate for etcd
# stays.
kb_new_aside -etcd
rm -rf "$kb_pod_data/member"
rmdir "$kb_pod_data" 2> /dev/null || :
for kb_file in server peer healthcheck-client; do
  for kb_part in crt key; do
    if [ -e "/etc/kubernetes/pki/etcd/$kb_file.$kb_part" ]; then
      mv "/etc/kubernetes/pki/etcd/$kb_file.$kb_part" "$kb_aside/"
    fi
  done
done
kb_move_ca_key
if [ -e "$kb_kept_manifest" ]; then mv "$kb_kept_manifest" "$kb_aside/etcd.yaml"; fi
rmdir "$kb_aside" 2> /dev/null || :

# Gives the API server some time to come back: it restarts, and is ready some seconds after etcd. The next observation
# shows whether it did.
if [ "$kb_others_run" = false ]; then kb_until 120 1 kb_server_healthy || :; fi
