# Creates numbered ConfigMaps through these API servers, until the file `stop` exists. Prints each number that was acknowledged.
number=0
while [ ! -e stop ]; do
  for server in "$@"; do
    number=$((number + 1))
    code=$(curl -s --noproxy '*' --connect-timeout 1 --max-time 5 --cacert ca --cert crt --key key -o /dev/null \
      -w '%{http_code}' -H 'Content-Type: application/json' -d "{\"metadata\":{\"name\":\"written-$number\"}}" \
      "https://$server:6443/api/v1/namespaces/default/configmaps")
    if [ "$code" = 201 ]; then echo "written-$number"; fi
    sleep 0.5
  done
done
