# Deletes all old revisions. etcd answers when it's done, which takes a while if there are many.
# shellcheck disable=SC2034 # kb_etcd reads it.
kb_etcd_fail=--fail-with-body
kb_revision=$(
  kb_etcd --max-time 50 "$kb_member/v3/kv/range" -d '{"key":"Lw==","count_only":true}' |
    sed -n 's/.*"revision":"\([0-9]*\)".*/\1/p'
)
[ -n "$kb_revision" ]
kb_answer=$(kb_etcd --max-time 50 "$kb_member/v3/kv/compaction" -d "{\"revision\":\"$kb_revision\",\"physical\":true}" 2>&1) || {
  case $kb_answer in
    *'has been compacted'*) ;;
    *)
      printf '%s\n' "$kb_answer" >&2
      exit 1
      ;;
  esac
}
