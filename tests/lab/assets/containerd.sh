# containerd.sh VERSION: containerd as Ubuntu installs it today, in Debian's package, and what an index says of that.
# uses: go.sh
version=$1 module=github.com/containerd/containerd/v2
. "$(dirname "$0")/go.sh"

dpkg-deb -R "$ASSET_MIRROR"/containerd_*.deb "$work/tree"
rm "$work"/tree/usr/bin/* "$work/tree/DEBIAN/md5sums"
sed -i "s/^Version: .*/Version: $version-0lab1/; /^Built-Using:/d" "$work/tree/DEBIAN/control"

source=$(module_source "$module@v$version")
use_toolchain "$source"
cd "$source"
GOFLAGS="${GOFLAGS/-mod=mod/-mod=readonly} -tags=urfave_cli_no_docs" OUT=$work/tree/usr/bin \
  go_install "-X $module/version.Version=$version" ./cmd/{containerd,containerd-shim-runc-v2,ctr}

cd "$OUT"
dpkg-deb -Zgzip -z1 --build "$work/tree" .
apt-ftparchive packages . > Packages
