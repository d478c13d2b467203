# Functions that empty and delete folders, but never reach into a file system that is mounted below them.

# kb_mounts PATH: prints `here` if the path is a mount point, `below` if one is below it, and otherwise nothing. The
# path must not contain links. /proc/mounts has octal escapes for spaces.
kb_mounts() {
  KB_PATH=$1 awk '
    {
      count = split($2, parts, "\\")
      at = parts[1]
      for (i = 2; i <= count; i++) {
        code = substr(parts[i], 1, 1) * 64 + substr(parts[i], 2, 1) * 8 + substr(parts[i], 3, 1)
        at = at sprintf("%c", code) substr(parts[i], 4)
      }
    }
    at == ENVIRON["KB_PATH"] { here = 1 }
    index(at, ENVIRON["KB_PATH"] "/") == 1 { below = 1 }
    END { print here ? "here" : below ? "below" : "" }' /proc/mounts
}

# kb_parts PATH COMMAND…: runs the command for the path. If something is mounted below it, runs it for all parts around
# that instead. A mount point is left out, and a link isn't followed.
kb_parts() {
  local kb_part kb_found
  kb_part=$1
  shift
  [ -e "$kb_part" ] || [ -L "$kb_part" ] || return 0
  kb_found=$(kb_mounts "$(readlink -f "${kb_part%/*}/")/${kb_part##*/}") || exit 1
  case $kb_found in
    '') "$@" "$kb_part" ;;
    below) kb_content "$kb_part" "$@" ;;
  esac
}

# kb_content FOLDER COMMAND…: kb_parts for everything in a folder, which may be a link or a disk of its own.
kb_content() {
  local kb_folder kb_entry
  kb_folder=$1
  shift
  for kb_entry in "$kb_folder"/* "$kb_folder"/.[!.]* "$kb_folder"/..?*; do
    [ "${kb_entry##*/}" = lost+found ] || kb_parts "$kb_entry" "$@"
  done
}

# kb_is_disk FOLDER: whether it's a link or a mount point.
kb_is_disk() { [ -L "$1" ] || [ "$(kb_mounts "$(readlink -f "$1")")" = here ]; }

# kb_data FOLDER COMMAND…: kb_parts for a folder with data. If it's a link or a mount point, only for its content.
kb_data() {
  if kb_is_disk "$1"; then kb_content "$@"; else kb_parts "$@"; fi
}
