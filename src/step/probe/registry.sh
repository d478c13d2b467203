# Tests whether image registries answer.
if ! command -v curl > /dev/null || [ ! -s /etc/ssl/certs/ca-certificates.crt ]; then
  echo 'skipped: the machine has no curl or no CA certificates yet'
  exit 0
fi
# Mirrors may have certificates of the inventory's CA.
kb_cas=$(mktemp)
trap 'rm -f "$kb_cas"' EXIT
{ cat /etc/ssl/certs/ca-certificates.crt && printf '%s\n' "$kb_ca"; } > "$kb_cas"
# The brackets of IPv6 addresses aren't file name patterns.
set -f
kb_failed=0
for kb_url in $kb_urls; do
  if ! kb_code=$(
    curl -sSL --cacert "$kb_cas" -o /dev/null -w '%{http_code}' --connect-timeout 10 --max-time 40 --retry 1 "$kb_url"
  ); then
    echo "the registry at $kb_url doesn't answer" >&2
    case $kb_url in
      https://ghcr.io/*)
        echo "flannel's images come from there: allow ghcr.io and pkg-containers.githubusercontent.com," \
          'or add a mirror of ghcr.io under [images.mirrors]' >&2
        ;;
    esac
    # The proxy's URL may contain a password.
    if [ -n "$kb_login_proxy" ] && [ -z "${https_proxy-}" ]; then
      echo "this machine has a proxy in its environment: set it under [proxy]" >&2
    fi
    kb_failed=1
    continue
  fi
  case $kb_code in
    # 401 is fine: it shows that the registry is reachable.
    2?? | 401 | 403) ;;
    429)
      echo "the registry at $kb_url limits requests from this address (HTTP status 429):" \
        'run the same command later, or add a mirror under [images.mirrors]' >&2
      kb_failed=1
      ;;
    *)
      echo "the registry at $kb_url answered with HTTP status $kb_code" >&2
      kb_failed=1
      ;;
  esac
done
[ "$kb_failed" = 0 ]
