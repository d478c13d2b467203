# tgt.sh: Debian's iSCSI server. It brings its libraries, so it runs on every host.
# uses: apt.sh
. "$(dirname "$0")/apt.sh"

download_whole tgt
mkdir "$OUT/files"
for deb in "$archives"/{tgt,lib,zlib1g}*.deb; do dpkg-deb -x "$deb" "$OUT/files"; done
rm -rf "$OUT/files"/{etc,usr/share}
for program in tgtd tgtadm; do install "$(dirname "$0")/bind-pebble/run.sh" "$OUT/$program"; done
