# Connects to this control plane's servers with client certificates that the new CAs sign on the spot. Only a server
# that has loaded the new CAs accepts them.
umask 077

# kb_sign CA USER: signs a client certificate for the next requests.
kb_sign() {
  kb_quietly openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$KB_IN/check.key" -subj "/CN=$2" \
    -out "$KB_IN/check.csr"
  printf 'extendedKeyUsage=clientAuth\n' > "$KB_IN/check.ext"
  kb_quietly openssl x509 -req -in "$KB_IN/check.csr" -CA "$kb_rotation/new/$1.crt" -CAkey "$kb_rotation/new/$1.key" \
    -set_serial 1 -days 1 -extfile "$KB_IN/check.ext" -out "$KB_IN/check.crt"
}

# kb_ask OPTION… URL: prints the HTTP status of the answer.
kb_ask() {
  curl -s -k --max-time 5 --noproxy '*' -o /dev/null -w '%{http_code}' --cert "$KB_IN/check.crt" \
    --key "$KB_IN/check.key" "$@" || :
}

# 403 counts as accepted, because the user may have no permissions. A server that doesn't trust the CA answers 401.
kb_accepted() {
  case $(kb_ask "$@") in
    200 | 403) ;;
    *) return 1 ;;
  esac
}

# kb_check SERVER OPTION… URL: fails if the server doesn't accept the certificate within some time.
kb_check() {
  kb_server=$1
  shift
  kb_until 45 1 kb_accepted "$@" || {
    echo "$kb_server does not trust the new CA yet" >&2
    exit 1
  }
}

kb_sign ca kbootstrap-check
kb_check 'the API server' https://127.0.0.1:6443/api
kb_sign front-proxy-ca front-proxy-client
kb_check 'the front proxy of the API server' -H 'X-Remote-User: kbootstrap-check' https://127.0.0.1:6443/api
kb_sign etcd/ca kbootstrap-check
kb_check etcd -d '{}' "$kb_member/v3/cluster/member/list"
rm -f "$KB_IN"/check.*
