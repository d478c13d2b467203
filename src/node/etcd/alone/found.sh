# Creates the data of a new etcd with this machine as its only member. The static pod is never allowed to do that, or it would
# also do it after losing its data.
rm -rf "$kb_data/member.new"
kb_start_alone "$kb_data/member.new" --initial-cluster "$kb_name=$kb_peer" --initial-advertise-peer-urls "$kb_peer" \
  --initial-cluster-token "kbootstrap-$(cat /proc/sys/kernel/random/uuid)"
kb_stop_alone
rm -f "$kb_data"/member.new/member/wal/*.tmp
kb_put_member "$kb_data/member.new/member"
rmdir "$kb_data/member.new"
