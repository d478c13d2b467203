# Replaces the lines between two markers in place, or adds them at the start: in /etc/hosts, the first line that matches
# a name wins. The file may have changed since it was read, so this keeps everything that others wrote.
kb_folder=${kb_path%/*}
kb_draft=$kb_folder/.${kb_path##*/}.kbootstrap
if [ ! -e "$kb_path" ]; then
  [ -d "$kb_folder/" ] || mkdir -p "$kb_folder"
  (
    umask 022
    : > "$kb_path"
  )
fi
# The draft gets the file's mode and owner.
cp -p "$kb_path" "$kb_draft"
if grep -qxF -e "$kb_begin" "$kb_path"; then kb_has=1; else kb_has=0; fi
# cloud-init looks for the header of a template only in its first line. This is its number, if only our blocks are above it.
kb_header=$(awk '
  /^# BEGIN kbootstrap / { inside = 1 }
  !inside {
    if (tolower($0) ~ /^##[ \t]*template:/) print NR
    exit
  }
  /^# END kbootstrap / { inside = 0 }
' "$kb_path")
{
  [ -z "$kb_header" ] || awk -v header="$kb_header" 'NR == header' "$kb_path"
  [ "$kb_has" = 1 ] || printf '%s\n%s%s\n' "$kb_begin" "$kb_text" "$kb_end"
  # Unlike -v, the environment keeps backslashes as they are.
  BEGIN="$kb_begin" END="$kb_end" TEXT="$kb_text" awk -v header="${kb_header:-0}" '
    NR == header { next }
    $0 == ENVIRON["BEGIN"] {
      inside = 1
      if (!done++) printf "%s\n%s%s\n", ENVIRON["BEGIN"], ENVIRON["TEXT"], ENVIRON["END"]
      next
    }
    inside {
      if ($0 == ENVIRON["END"]) inside = 0
      next
    }
    { print }
  ' "$kb_path"
} > "$kb_draft"
sync -d "$kb_draft"
mv -fT "$kb_draft" "$kb_path"
