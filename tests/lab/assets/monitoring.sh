# monitoring.sh PROMETHEUS ALERTMANAGER NODE_EXPORTER KUBE_STATE_METRICS: the images of the component `monitoring`, with the users
# and commands of their Dockerfiles. Prometheus and Alertmanager lack their web pages, which their modules don't contain.
# uses: go.sh image.sh image.py
(
  . "$(dirname "$0")/go.sh"
  # These modules are younger than the Go that Kubernetes needs.
  export GOTOOLCHAIN=auto
  version=github.com/prometheus/common/version.Version
  # As a module, Prometheus 3.13.5 is v0.313.5. The tags leave out the clients of clouds.
  IFS=. read -r major minor patch <<< "$1"
  GOFLAGS="$GOFLAGS -tags=remove_all_sd,enable_kubernetes_sd" \
    build prometheus "github.com/prometheus/prometheus@v0.$((major * 100 + minor)).$patch" ./cmd/prometheus "-X $version=$1"
  cp -r "$(module_source "github.com/prometheus/alertmanager@v$2")" "$work/alertmanager"
  chmod -R u+w "$work/alertmanager"
  cd "$work/alertmanager"
  mkdir ui/app/dist
  echo "The lab's Alertmanager has no web page." > ui/app/dist/index.html
  go_install "-X $version=$2" ./cmd/alertmanager
  build node_exporter "github.com/prometheus/node_exporter@v$3" . "-X $version=$3"
  build kube-state-metrics "k8s.io/kube-state-metrics/v2@v$4" . "-X $version=v$4"
)
. "$(dirname "$0")/image.sh"

# with_busybox IMAGE PROGRAM [ARGUMENTS]
with_busybox() {
  image "$1" --base "$base" --base "$ASSET_LAYERS/busybox" --user nobody --entrypoint "/bin/$2" --cmd="${3-}" "$OUT/$2=/bin/$2"
  rm "$OUT/$2"
}
with_busybox "prometheus/prometheus:v$1" prometheus "--config.file=/etc/prometheus/prometheus.yml --storage.tsdb.path=/prometheus"
with_busybox "prometheus/alertmanager:v$2" alertmanager "--config.file=/etc/alertmanager/alertmanager.yml --storage.path=/alertmanager"
with_busybox "prometheus/node-exporter:v$3" node_exporter
image "kube-state-metrics/kube-state-metrics:v$4" --base "$base" --user nobody \
  --entrypoint "/kube-state-metrics --port=8080 --telemetry-port=8081" "$OUT/kube-state-metrics=/kube-state-metrics"
rm "$OUT/kube-state-metrics"
