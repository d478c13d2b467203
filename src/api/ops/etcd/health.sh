# kb_check ID URL: prints the id of an etcd member if it says that it is healthy.
kb_check() {
  case $(curl -q -s --noproxy '*' --max-time 5 --cacert "$kb_etcd_ca" --cert "$kb_etcd_crt" --key "$kb_etcd_key" \
    "$2/health?exclude=NOSPACE") in
    *'"health":"true"'*) echo "$1" ;;
  esac
}
