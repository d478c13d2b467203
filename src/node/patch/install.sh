# Installs or downloads updates. $kb_updates has a line for each: name and version. Expects `apt::FUNCTIONS`.
#
# New packages aren't named, so that apt marks them as installed automatically, and can remove old kernels later. With
# --mark-auto, the named ones keep their mark.
kb_patch() {
  local kb_wanted
  # Unattended upgrades may have installed some in the meantime, or even newer versions.
  kb_wanted=$(printf '%s\n' "$kb_updates" | while read -r kb_name kb_new; do
    kb_old=$(dpkg-query -W -f '${Version}\n' "$kb_name" 2> /dev/null | head -n 1)
    if [ -n "$kb_old" ] && dpkg --compare-versions "$kb_old" lt "$kb_new"; then echo "$kb_name=$kb_new"; fi
  done)
  # shellcheck disable=SC2086 # lists of words
  kb_unlocked kb_apt_once "$kb_limit" install --only-upgrade --mark-auto --no-remove $kb_options $kb_wanted
}

set -f
if [ -n "$kb_options" ] || [ -n "$(dpkg --audit 2>&1)" ]; then kb_lists; fi
# apt leaves pending triggers alone. If this fails, kb_twice repairs more.
[ -n "$kb_options" ] || kb_configure || :
kb_twice kb_patch
