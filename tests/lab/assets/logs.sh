# logs.sh VICTORIA_LOGS VMALERT COLLECTOR COLLECTOR_API VICTORIA_LOGS_MODULE: the images of the component `logs`. The collector
# has only the parts of otelcol-k8s that the component uses; its main package is in the folder logs. The Go module of
# VictoriaLogs has versions that are no releases, and have no image.
# uses: go.sh image.sh image.py
(
  . "$(dirname "$0")/go.sh"
  # These modules are younger than the Go that Kubernetes needs.
  export GOTOOLCHAIN=auto
  mkdir "$work/collector"
  cp "$(dirname "$0")/logs/main.go" "$work/collector"
  cd "$work/collector"
  go mod init collector
  core=go.opentelemetry.io/collector contrib=github.com/open-telemetry/opentelemetry-collector-contrib
  for module in "$core"/{otelcol,service,exporter/otlphttpexporter}"@v$3" "$core"/confmap/provider/{file,env}provider"@v$4" \
    "$contrib"/{receiver/{filelog,journald}receiver,extension/{bearertokenauthextension,storage/filestorage}}"@v$3"; do
    go mod edit -require "$module"
  done
  go_install "" .
  build victoria-logs-prod "github.com/VictoriaMetrics/VictoriaLogs@v$5" ./app/victoria-logs
  build vmalert-prod "github.com/VictoriaMetrics/VictoriaMetrics@v$2" ./app/vmalert
)
. "$(dirname "$0")/image.sh"

image "victoriametrics/victoria-logs:v$1" --base "$base" --entrypoint /victoria-logs-prod "$OUT/victoria-logs-prod=/victoria-logs-prod"
image "victoriametrics/vmalert:v$2" --base "$base" --entrypoint /vmalert-prod "$OUT/vmalert-prod=/vmalert-prod"
image "otel/opentelemetry-collector-k8s:$3" --base "$base" --user 10001:10001 --entrypoint /otelcol-k8s "$OUT/collector=/otelcol-k8s"
rm "$OUT"/{victoria-logs-prod,vmalert-prod,collector}
