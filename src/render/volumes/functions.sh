# kb_open: checks that the keys open the repository. It's created only if the server says that there is none, because old
# versions of restic take any error for that, and would overwrite it. New ones retry for a quarter of an hour.
kb_open() {
  kb_answer=$(timeout 60 "$kb_restic" cat config --no-lock 2>&1) && return
  case $?:$kb_answer in
    10:* | *'open config file'*'specified key does not exist'*) kb_create && return ;;
  esac
  printf "can't open the repository: %s\n" "$(printf '%s\n' "${kb_answer:-no answer within a minute}" | head -n 2)" >&2
  return 1
}

# kb_create: creates the repository. A restic that has no option for the format only knows the old one.
kb_create() {
  if [ "${kb_old_format-}" = true ] && "$kb_restic" init --help | grep -q -e --repository-version; then
    timeout 120 "$kb_restic" init --repository-version 1 > /dev/null
  else
    timeout 120 "$kb_restic" init > /dev/null
  fi
}

# kb_unlocked ARGUMENT…: runs restic, with its output in $kb_answer and its exit status in $kb_status. Fails only if the
# repository is locked.
kb_unlocked() {
  kb_status=0
  kb_answer=$("$kb_restic" "$@" 2>&1 < /dev/null) || kb_status=$?
  case $kb_status:$kb_answer in
    [!0]*'repository is already locked'*)
      # This only removes the locks of programs that have ended.
      "$kb_restic" unlock > /dev/null 2>&1 < /dev/null || :
      return 1
      ;;
  esac
}

# kb_patiently ARGUMENT…: the same, but waits while another node deletes old backups. Fails if restic does.
kb_patiently() { kb_until 3600 15 kb_unlocked "$@" && [ "$kb_status" = 0 ]; }
