# Fails if the repository lacks one of these packages. The machine's own package lists don't change.
kb_list=$(curl -fsSL --connect-timeout 10 --max-time 40 --retry 1 "${kb_url}Packages") || {
  echo "the repository $kb_url has no package list" >&2
  exit 1
}
kb_there=$(printf '%s\n' "$kb_list" | awk '/^Package: / { p = $2 } /^Version: / { print p "=" $2 }')

# kb_is_offered NAME=VERSION: the version may end in `*`.
kb_is_offered() {
  for kb_offer in $kb_there; do
    # shellcheck disable=SC2254 # a pattern
    case $kb_offer in $1) return 0 ;; esac
  done
  return 1
}

# The `*` in a version isn't a file name pattern.
set -f
kb_failed=0
for kb_package in $kb_wanted; do
  if ! kb_is_offered "$kb_package"; then
    echo "$kb_url has no $kb_package" >&2
    kb_failed=1
  fi
done
[ "$kb_failed" = 0 ]
