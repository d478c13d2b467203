# www.sh: the nodes' mirror of Debian's packages, with a newer containerd if that is among the assets that it needs.
# Hard links: it is all on one file system, and none of it ever changes.
cp -al "$ASSET_MIRROR" "$OUT/debian"
[ -n "${ASSET_CONTAINERD-}" ] || exit 0
cp -l "$ASSET_CONTAINERD"/*.deb "$OUT/debian/"

# An index of both. Those that are linked are the mirror's own.
cd "$OUT/debian"
rm Packages Packages.gz Release
cat "$ASSET_MIRROR/Packages" "$ASSET_CONTAINERD/Packages" > Packages
gzip -k Packages
apt-ftparchive -o APT::FTPArchive::Release::Origin=lab -o APT::FTPArchive::Release::Suite=stable release . > "$OUT/Release"
mv "$OUT/Release" Release
