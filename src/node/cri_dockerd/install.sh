# Installs the user's cri-dockerd: an archive like the published ones, or the program itself. Without $kb_url, the
# operator has sent it.
kb_file=$KB_IN/cri-dockerd
if [ -n "$kb_url" ]; then curl -q -fsSL --globoff --connect-timeout 10 --retry 2 -o "$kb_file" "$kb_url"; fi

kb_found=$(sha256sum < "$kb_file")
[ "${kb_found%% *}" = "$kb_sha256" ] || {
  echo "the SHA-256 of ${kb_url:-cri-dockerd} is ${kb_found%% *}, but cri-dockerd-sha256 is $kb_sha256" >&2
  exit 1
}

set -- cat "$kb_file"
if [ "$(od -An -N2 -tx1 "$kb_file")" = ' 1f 8b' ]; then set -- tar -xzO -f "$kb_file" cri-dockerd/cri-dockerd; fi
kb_write "$kb_program.new" 755 root:root "$@"
rm "$kb_file"
kb_quietly "$kb_program.new" --version || {
  echo "this cri-dockerd doesn't run here: is it built for $(dpkg --print-architecture)?" >&2
  rm "$kb_program.new"
  exit 1
}
mv -T "$kb_program.new" "$kb_program"
