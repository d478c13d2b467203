# Joins etcd as a learner, and becomes a voter once this member has all data.
kb_drop_learner
kb_settle || exit 1
systemctl -q stop "$kb_service" 2> /dev/null || :
# Data of an earlier member on this machine.
if [ -e "$kb_service_data/member" ]; then
  kb_new_aside -etcd
  kb_move_member "$kb_service_data" "$kb_aside"
fi

# From etcd 3.6 on, there may be a space after each comma.
kb_others=$(
  kb_members |
    sed -n 's/.*"name":"\([^"]*\)", *"peerURLs":\["\([^"]*\)".*/\1=\2/p' |
    tr '\n' ','
)
kb_put_start "$kb_others$kb_own_name=$kb_own_url" existing
kb_put_unit
kb_ask "$kb_url/v3/cluster/member/add" -d "{\"peerURLs\":[\"$kb_own_url\"],\"isLearner\":true}" > /dev/null
systemctl start --no-block "$kb_service"

kb_mine=$(kb_members | grep -F "\"$kb_own_url\"")
kb_id=${kb_mine#'{"ID":"'}
kb_id=${kb_id%%'"'*}
# etcd refuses this until the learner has received all data.
kb_promote() {
  kb_ask "$kb_url/v3/cluster/member/promote" -d "{\"ID\":\"$kb_id\"}" > /dev/null 2> "$KB_IN/promote.log"
}
kb_until 300 0.5 kb_promote || {
  echo 'the new etcd member did not become a voter within five minutes' >&2
  tail -n 3 "$KB_IN/promote.log" >&2
  journalctl --no-pager -n 5 -o cat -u "$kb_service" >&2
  exit 1
}
kb_seal
kb_settle
