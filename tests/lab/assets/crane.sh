# crane.sh VERSION: crane, which pushes images.
# uses: prebuilt.sh
. "$(dirname "$0")/prebuilt.sh"
prebuilt crane "$1"
