# Adds a package repository with the only key that is trusted for it, and updates the package lists from it. Expects
# apt/functions.sh and explain.sh.
kb_print_key() { printf %s "$kb_key" | base64 -d; }

# kb_put_back PATH COPY
kb_put_back() {
  if [ -e "$2" ]; then kb_write "$1" 0644 root:root cat "$2"; else rm -f "$1"; fi
}

kb_old=$(mktemp -d)
trap 'rm -rf "$kb_old"' EXIT
[ ! -e "$kb_list" ] || cp "$kb_list" "$kb_old/list"
[ ! -e "$kb_keyring" ] || cp "$kb_keyring" "$kb_old/keyring"
# Empty if the node has the key.
if [ -n "$kb_key" ]; then kb_write "$kb_keyring" 0644 root:root kb_print_key; fi
kb_write "$kb_list" 0644 root:root printf %s "$kb_line"
if ! kb_errors=$(
  kb_update --error-on=any -o Dir::Etc::sourcelist="$kb_list" -o Dir::Etc::sourceparts=- -o APT::Get::List-Cleanup=0 2>&1
); then
  kb_explain "$kb_errors" >&2
  # If apt refuses the format of a source that the node already had, no key is to blame, and a renewal must not fail.
  # Otherwise, a source that apt can't read would break later updates on the machine.
  if ! kb_is_version_3 "$kb_errors" || ! cmp -s "$kb_list" "$kb_old/list"; then
    kb_put_back "$kb_list" "$kb_old/list"
    kb_put_back "$kb_keyring" "$kb_old/keyring"
    echo 'apt could not read the package repository, so its source list and keyring are as before' >&2
    exit 1
  fi
fi
kb_write "$kb_stamp" 0644 root:root printf %s "$kb_stamped"
# This source has replaced the packages from release files, if the node had any.
[ -z "$kb_replaced" ] || rm -rf "$kb_replaced"
