# shellcheck shell=bash
# copy.sh NODE-FOLDER PROGRAM: puts the lab, its assets and kbootstrap on the disk of a VM that is off. An emulated CPU
# would need hours to build them.
root=$1/root
mount -o loop "$1/disk.img" "$root"
mkdir -p "$root"/root/{kbootstrap/tests,.cache/kbootstrap-lab}
cp -a tests/lab "$root/root/kbootstrap/tests/"
strip -o "$root/root/kbootstrap/kbootstrap" "$2"
tests/lab/lab assets --quiet www-debian
. tests/lab/lib/common.sh
. tests/lab/lib/assets.sh
for name in keys tls root www-debian images release-1.30; do cp -a "$(asset $name)" "$root/root/.cache/kbootstrap-lab/"; done
umount "$root"
