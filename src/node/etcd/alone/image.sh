# Takes etcd's programs from its image.
kb_mount_image "$kb_image"
# shellcheck disable=SC2034 # kb_tool reads it.
kb_bin=$kb_root/usr/local/bin
