# kb_member_healthy: whether this machine's etcd member reports that it's healthy, which it does only with a quorum.
kb_member_healthy() {
  case $(kb_etcd "$kb_member/health" --max-time 3 2> /dev/null) in
    *'"health":"true"'*) ;;
    *) return 1 ;;
  esac
}

# kb_await_member SECONDS MESSAGE: waits until the member is healthy. If it takes longer, ends the script with this
# message.
kb_await_member() {
  kb_until "$1" 0.5 kb_member_healthy || {
    echo "$2" >&2
    journalctl --no-pager -n 8 -o cat -u "$kb_service" >&2
    exit 1
  }
}
