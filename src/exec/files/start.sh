# Creates the files of a batch and starts it, unless it has already started. Expects the function kb_create, which
# writes the files to $kb_batch.new.
set -eu
umask 077

# The digest of all scripts, in the order of their names in the list.
kb_sum() {
  for kb_name in $kb_names; do
    cat "$kb_batch.new/$kb_name"
  done | sha256sum
}

# `out` exists once the batch has started. A folder without it was interrupted before that, and is created again.
if [ ! -e "$kb_batch/out" ]; then
  # The files are created in a temporary folder, so that a folder with the final name is complete.
  rm -rf "$kb_batch.new" "$kb_batch"
  mkdir -p "$kb_batch.new/in"
  kb_create
  [ "$(kb_sum)" = "$kb_digest  -" ] || {
    echo "$kb_nonce refused $kb_altered"
    exit 0
  }
  mv "$kb_batch.new" "$kb_batch"
  : > "$kb_batch/out"
  systemd-run --quiet --collect --unit="$kb_unit" --description="$kb_description" -p KillMode=control-group \
    -p ExecStopPost="/bin/sh $kb_batch/last.sh" /bin/sh "$kb_batch/run.sh" >&2
fi
