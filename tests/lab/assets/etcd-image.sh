# etcd-image.sh VERSION: an image of etcd that no release of Kubernetes in the lab brings.
# uses: image.sh image.py
. "$(dirname "$0")/image.sh"
etcd_image "$1"
