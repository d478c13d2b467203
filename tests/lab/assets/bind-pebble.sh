# bind-pebble.sh: Debian's named, dig and Pebble, an ACME server. They bring their libraries, so they run on every host.
# uses: apt.sh
. "$(dirname "$0")/apt.sh"

download_whole bind9 bind9-dnsutils pebble
mkdir "$OUT/files"
for deb in "$archives"/{bind9,pebble,lib,zlib1g}*.deb; do dpkg-deb -x "$deb" "$OUT/files"; done
rm -rf "$OUT/files"/{etc,usr/share}
for program in named dig pebble; do install "$(dirname "$0")/bind-pebble/run.sh" "$OUT/$program"; done
