# kb_etcdutl ARGUMENT…: checks or restores a snapshot. Expects the function kb_tool, which runs a program of etcd's image.
#
# The images up to 3.5.21 and 3.6.4 have no etcdutl. In 3.5, etcdctl has the same commands. In 3.6, it doesn't.
kb_etcdutl() (
  if kb_tool etcdutl version > /dev/null 2>&1; then
    kb_tool etcdutl "$@"
    exit
  fi
  kb_version=$(kb_tool etcdctl version) || exit
  case $kb_version in
    'etcdctl version: 3.5.'*) kb_tool etcdctl "$@" ;;
    *)
      crictl inspecti -q "$kb_etcdutl_image" > /dev/null 2>&1 || crictl pull "$kb_etcdutl_image" > /dev/null || exit
      kb_mount_image "$kb_etcdutl_image" || exit
      "$kb_root/usr/local/bin/etcdutl" "$@"
      ;;
  esac
)
