# haproxy.sh TAG: an image of HAProxy with the user and the PATH of the official one. The program is Debian's, which is older.
# uses: apt.sh image.sh image.py
(
  . "$(dirname "$0")/apt.sh"
  download_whole haproxy
  mkdir "$OUT/files"
  for deb in "$archives"/{haproxy,lib*,zlib1g}_*.deb; do dpkg-deb -x "$deb" "$OUT/files"; done
  rm -rf "$OUT/files"/{etc,usr/share}
)
. "$(dirname "$0")/image.sh"

image "library/haproxy:$1" --base "$base" --base "$OUT/files" --user 99 --cmd "haproxy -f /usr/local/etc/haproxy/haproxy.cfg"
rm -rf "$OUT/files"
