# Installs packages in one transaction, and holds some of them. Expects apt/functions.sh.
# shellcheck disable=SC2086 # lists of names

# The `*` in a version isn't a file name pattern.
set -f
if [ -n "$kb_hold" ]; then
  # Even if the installation fails, so that unattended upgrades never change them.
  trap 'kb_mark hold $kb_hold 2> /dev/null || :' EXIT
fi
kb_room
kb_lists_fresh || kb_lists
# Never removes packages: on a machine with Docker's own containerd, apt reports the conflict instead.
kb_twice kb_apt install --no-install-recommends --no-remove --allow-downgrades --allow-change-held-packages $kb_packages
if [ -n "$kb_hold" ]; then kb_mark hold $kb_hold; fi
trap - EXIT
