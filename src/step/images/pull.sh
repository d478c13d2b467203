# Pulls images in parallel, with up to three attempts each.

# The brackets of IPv6 addresses aren't file name patterns.
set -f
kb_said=$(mktemp -d)
trap 'rm -rf "$kb_said"' EXIT

# kb_pull IMAGE NUMBER: the number names the file with the output. Errors that won't go away aren't retried.
kb_pull() {
  kb_try=1
  until crictl pull "$1" > "$kb_said/$2" 2>&1; do
    [ "$kb_try" -lt 3 ] || return 1
    if grep -qiE 'not found|unauthorized|denied|invalid' "$kb_said/$2"; then return 1; fi
    sleep $((kb_try * 2))
    kb_try=$((kb_try + 1))
  done
}

kb_pids=
kb_n=0
for kb_image in $kb_images; do
  kb_n=$((kb_n + 1))
  kb_pull "$kb_image" "$kb_n" &
  kb_pids="$kb_pids$! "
done

# kb_limited FILE: whether the registry answered with status 429. Docker only shows its error code, and containerd only
# the status if the request was a HEAD. The number alone may be part of a digest.
kb_limited() { grep -qiE 'toomanyrequests|too many requests' "$1"; }

kb_n=0
kb_failed=0
kb_limiting=
for kb_image in $kb_images; do
  kb_n=$((kb_n + 1))
  kb_pid=${kb_pids%% *}
  kb_pids=${kb_pids#* }
  wait "$kb_pid" || {
    echo "could not pull $kb_image:" >&2
    tail -n 2 "$kb_said/$kb_n" >&2
    kb_failed=1
    if kb_limited "$kb_said/$kb_n"; then kb_limiting=${kb_image%%/*}; fi
  }
done

if [ -n "$kb_limiting" ]; then
  case $kb_limiting in
    docker.io) echo 'Docker Hub limits pulls without a login, and counts all machines behind one public address together' ;;
    *) echo "$kb_limiting limits pulls, and this node has reached the limit" ;;
  esac >&2
  case $kb_runtime in
    docker) echo "hint: run the same command later, or run \`sudo docker login $kb_limiting\` and \`sudo docker pull IMAGE\` on the node" ;;
    *) echo "hint: run the same command later, or add a mirror of $kb_limiting under [images.mirrors]" ;;
  esac >&2
fi
[ "$kb_failed" = 0 ]
