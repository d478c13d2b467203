# Prints what is in the folders that are its arguments, and which volumes pods use.
set -e
if [ -x "$kb_restic" ]; then echo restic; fi
for kb_folder; do
  if [ -e "$kb_folder/" ]; then find "$kb_folder/" -mindepth 1 -maxdepth 1 -printf 'path %p\n'; fi
done
sed -n 's|.*/kubernetes.io~local-volume/\([^ /]*\) .*|mounted \1|p' /proc/mounts
