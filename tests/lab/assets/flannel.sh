# flannel.sh VERSION: flanneld, without the backends for Tencent's cloud and for UDP, which is written in C.
# uses: go.sh
. "$(dirname "$0")/go.sh"
module=github.com/flannel-io/flannel
without='tencentvpc|udp' at=main.go build flanneld "$module@v$1" . "-X $module/pkg/version.Version=v$1"
