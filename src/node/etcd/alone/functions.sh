# Functions that run etcd on its own, where neither members nor clients can reach it: it listens only on sockets in $KB_IN.
# They expect etcd's programs in $kb_bin.

kb_tool() {
  kb_program=$1
  shift
  "$kb_bin/$kb_program" "$@"
}

# kb_ctl ARGUMENT…: calls that etcd.
kb_ctl() (cd "$KB_IN" && kb_tool etcdctl --endpoints unix://localhost:1 "$@")

kb_alone_answers() { kb_ctl --dial-timeout 200ms --command-timeout 1s alarm list > /dev/null 2>&1; }
# An ended child stays in /proc as a zombie.
kb_alone_decided() { kb_alone_answers || ! grep -qs '^State:[^Z]*$' "/proc/$kb_alone/status"; }

# kb_start_alone FOLDER OPTION…: starts etcd with the data in this folder, and waits until it answers.
kb_start_alone() {
  (
    cd "$KB_IN" &&
      exec "$kb_bin/etcd" --name "$kb_name" --listen-peer-urls unix://localhost:2 --listen-client-urls unix://localhost:1 \
        --advertise-client-urls unix://localhost:1 --enable-grpc-gateway=false --quota-backend-bytes -1 \
        --heartbeat-interval 20 --election-timeout 200 --data-dir "$@"
  ) > "$KB_IN/alone.log" 2>&1 &
  kb_alone=$!
  if kb_until 600 0.1 kb_alone_decided && kb_until 3 0.1 kb_alone_answers; then return 0; fi
  kb_stop_alone
  echo "etcd doesn't start with the data in $1:" >&2
  { grep -a -m 3 -E 'panic|fatal' "$KB_IN/alone.log" || tail -n 3 "$KB_IN/alone.log"; } | cut -c 1-400 >&2
  return 1
}

kb_stop_alone() {
  kill "$kb_alone" 2> /dev/null || :
  wait "$kb_alone" 2> /dev/null || :
}

# kb_put_member FOLDER: makes this the member's data in $kb_data, which can be on another disk. It's complete or not there.
kb_put_member() {
  mkdir -p "$kb_data"
  chmod 700 "$kb_data"
  rm -rf "$kb_data/member.part" "$kb_data/member.old"
  mv -T "$1" "$kb_data/member.part"
  if [ -n "$kb_owner" ]; then
    chown "$kb_owner" "$kb_data"
    chown -R "$kb_owner" "$kb_data/member.part"
  fi
  find "$kb_data/member.part" -exec sync -d {} +
  [ ! -e "$kb_data/member" ] || mv -T "$kb_data/member" "$kb_data/member.old"
  mv -T "$kb_data/member.part" "$kb_data/member"
  sync -d "$kb_data/"
  rm -rf "$kb_data/member.old"
}
