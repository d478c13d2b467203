# Functions for scripts that stop this machine's etcd member. The generated function kb_find_credentials sets the client
# certificate for kb_etcd.

# kb_agreed URL: prints the members as the one at this URL knows them, one per line, after a line about itself. It answers only
# if it has a quorum and all data, but also while etcd is full.
kb_agreed() {
  kb_answer=$(kb_etcd "$1/v3/cluster/member/list" --max-time 3 -d '{"linearizable":true}' 2> /dev/null) &&
    printf '%s\n' "$kb_answer" | sed 's/{"ID"/\n&/g'
}

# kb_field NAME: prints a number, or the first URL of a list, from lines of etcd's JSON.
kb_field() { sed -n "s/.*\"$1\":\[\{0,1\}\"\([^\"]*\)\".*/\1/p"; }

# kb_count_voters: sets $kb_voters to their number, and $kb_others to the ids of the other ones that are healthy. A member
# that has lost its data and runs alone may still have its id, but doesn't list this one.
kb_count_voters() {
  kb_voters=0 kb_others='' kb_silent=''
  kb_view=$(kb_agreed "$kb_own_member") || return 1
  kb_self=$(printf '%s\n' "$kb_view" | kb_field member_id)
  for kb_voter in $(printf '%s\n' "$kb_view" | grep -v '"isLearner":true' | kb_field ID); do
    kb_voters=$((kb_voters + 1))
    [ "$kb_voter" != "$kb_self" ] || continue
    kb_line=$(printf '%s\n' "$kb_view" | grep -F "{\"ID\":\"$kb_voter\"")
    case $(kb_agreed "$(printf '%s\n' "$kb_line" | kb_field clientURLs)") in
      *"\"member_id\":\"$kb_voter\""*"{\"ID\":\"$kb_self\""*) kb_others="$kb_others $kb_voter" ;;
      *) kb_silent="$kb_silent $(printf '%s\n' "$kb_line" | kb_field name)" ;;
    esac
  done
}

# kb_dispensable: whether etcd loses nothing if this member stops.
kb_dispensable() {
  if kb_count_voters; then
    # shellcheck disable=SC2086 # A list of numbers.
    set -- $kb_others
    kb_served_at=$(kb_uptime)
    kb_why="only $# of the other $((kb_voters - 1)) members are healthy (not:$kb_silent)"
    # Of one or two members, none can stop without a pause. Plans say so.
    [ $# -gt $((kb_voters / 2)) ] || { [ "$kb_voters" -le 2 ] && [ -z "$kb_silent" ]; }
  elif kb_member_has_quorum; then
    kb_served_at=$(kb_uptime)
    kb_why="it doesn't answer a request with the certificate $kb_etcd_crt, so the others can't be asked"
    return 1
  else
    # It doesn't run, or has had no quorum for much longer than an election takes.
    kb_listens=$(ss -Hltn "sport = :$kb_peer_port") || return 1
    [ -z "$kb_listens" ] || [ $(($(kb_uptime) - kb_served_at)) -ge 15 ]
  fi
}

# kb_etcd_guard: ends the script, unless the other voters are a healthy majority. Then hands the leadership to one of them, so
# that no request has to wait for an election.
# shellcheck disable=SC2016 # Backticks quote a command.
kb_etcd_guard() {
  kb_find_credentials || :
  kb_served_at=$(kb_uptime) kb_why='its quorum comes and goes'
  kb_until 60 1 kb_dispensable || {
    echo "the etcd member here wasn't stopped, because etcd could lose its quorum: $kb_why." \
      'Run `kbootstrap status`, repair the others, then run the same command again' >&2
    exit 1
  }
  for kb_voter in $kb_others; do
    kb_leader=$(kb_etcd "$kb_own_member/v3/maintenance/status" --max-time 3 -d '{}' 2> /dev/null | kb_field leader)
    [ "$kb_leader" = "$kb_self" ] || break
    kb_etcd "$kb_own_member/v3/maintenance/transfer-leadership" -d "{\"targetID\":\"$kb_voter\"}" > /dev/null || :
  done
}
