# Writes a file atomically. Standard input has its path on the first line, then its mode, size and checksum, then the
# content. `read` consumes nothing after its line.
#
# This becomes a part of the command line for the login shell, so every line outside of comments must be a complete
# command, without single quotes, backslashes and exclamation marks.
umask 077
kb_clean() { rm -f -- "$kb_draft"; }
IFS= read -r kb_path && read -r kb_mode kb_size kb_sum || exit 1
kb_draft="${kb_path%/*}/.kbootstrap-$kb_nonce"
trap kb_clean EXIT
trap "exit 1" HUP INT TERM PIPE
head -c "$kb_size" > "$kb_draft" || exit 1
[ "$(sha256sum < "$kb_draft")" = "$kb_sum  -" ] || { echo "the content is damaged or incomplete" >&2; exit 1; }
chmod "$kb_mode" "$kb_draft" && sync -d "$kb_draft" && mv -fT -- "$kb_draft" "$kb_path"
