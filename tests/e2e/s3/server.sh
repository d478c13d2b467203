# Runs SeaweedFS, the program $0, in new network and mount namespaces. Its data and sockets vanish with it.
ip link set lo up
# The program itself may be under /tmp.
exec 3< "$0"
mount -t tmpfs tmpfs /tmp
echo isolated
exec /proc/self/fd/3 server -s3 -dir=/tmp -ip=127.0.0.1 -master.volumeSizeLimitMB=64 -volume.max=100 > /dev/null
