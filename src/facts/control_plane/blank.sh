# kb_etcd_is_blank: whether etcd has created its log in $kb_stacked_data, but never stored a cluster there. After a power
# failure at that moment, it has no members and never answers again. A restored etcd has an empty log too, but a snapshot.
kb_etcd_is_blank() {
  set -- "$kb_stacked_data"/member/snap/*.snap
  [ ! -e "$1" ] || return 1
  # If only the log is lost, the cluster's objects are still in the database.
  set -- "$kb_stacked_data"/member/snap/db
  [ ! -e "$1" ] || [ "$(grep -caF /registry/ "$1")" = 0 ] || return 1
  set -- "$kb_stacked_data"/member/wal/*.wal
  [ $# = 1 ] && [ "${1##*/}" = 0000000000000000-0000000000000000.wal ] && cmp -s -i 4096:0 -n 1048576 "$1" /dev/zero
}
