# shellcheck shell=bash
# The services of the isolated network. They use public names, so that the program under test works with its defaults.

# merged FOLDERS TARGET COMMAND…: the arguments for a service that sees several folders, separated by colons, as one. The
# mount belongs to the service and disappears with it.
merged=(sh -c 'mount -t overlay overlay -o "ro,lowerdir=$1" "$2" && shift 2 && exec "$@"' merged)

# services_start ASSET: with Debian's packages from this asset.
services_start() {
  local dir=$STATE/services tls images packages www
  # Look up the assets here, so that a missing one is reported immediately.
  tls=$(asset tls) www=$(asset "$1") images=$(asset images)/images
  images=$images:$(releases images | paste -s -d :)
  packages=$www:$(releases pkgs | paste -s -d :)
  # Files under www/ replace files of the package server with the same path, so that a test can publish another key.
  mkdir -p "$dir"/{tmp,images,packages} "$STATE/www"
  # Read-only, because several labs use the same storage.
  cat > "$dir/registry.yml" << Y
# images of $images
version: 0.1
log: {level: warn, accesslog: {disabled: true}}
storage:
  filesystem: {rootdirectory: $dir/images}
  maintenance: {readonly: {enabled: true}, uploadpurging: {enabled: false}}
http: {addr: "10.77.0.2:443", tls: {certificate: $tls/server.crt, key: $tls/server.key}}
Y
  cat > "$dir/nginx.conf" << Y
# packages of $packages
daemon off; user root; worker_processes 1; pid $dir/nginx.pid; error_log $dir/nginx.err;
events {}
http {
  access_log off; types { application/json json; } default_type application/octet-stream; sendfile on;
  client_body_temp_path $dir/tmp; proxy_temp_path $dir/tmp; fastcgi_temp_path $dir/tmp; uwsgi_temp_path $dir/tmp; scgi_temp_path $dir/tmp;
  server {
    listen 10.77.0.3:80; listen 10.77.0.3:443 ssl;
    ssl_certificate $tls/server.crt; ssl_certificate_key $tls/server.key;
    location / { root $STATE/www; try_files \$uri @pkgs; }
    # GitHub redirects downloads to a signed URL, which works only if the client leaves its encoding as it is.
    location ~ ^/[^/]+/[^/]+/releases/download/ { return 302 "/signed\$uri?sig=a%2Bb%3D&name=a%3B+b%20c"; }
    location ^~ /signed/ {
      if (\$args != "sig=a%2Bb%3D&name=a%3B+b%20c") { return 403; }
      rewrite ^/signed(/.*) \$1 break;
      root $STATE/www; try_files \$uri @pkgs;
    }
    # A company's mirror of the release files.
    location ~ ^/mirror/(dl.k8s.io|github.com)/ { rewrite ^/mirror/[^/]+(/.*) \$1 break; root $dir/packages; }
    # Answers POST, too, so that a file can be the answer of a webhook.
    location /webhook/ { root $STATE/www; error_page 405 =200 \$uri; }
    location @pkgs { root $dir/packages; }
    location /debian/ { root $www; }
  }
}
Y
  cgroup_make services
  service registry "${merged[@]}" "$images" "$dir/images" docker-registry serve "$dir/registry.yml"
  service nginx "${merged[@]}" "$packages" "$dir/packages" nginx -e "$dir/nginx.err" -c "$dir/nginx.conf"
  # All other names don't exist. This gives an immediate response instead of a timeout.
  service dns dnsmasq --keep-in-foreground --conf-file=/dev/null --user=root --no-hosts --no-resolv --pid-file= \
    --bind-interfaces --listen-address=10.77.0.1 --local=/#/ --host-record=api.lab.test,10.77.0.4 \
    --address=/registry.k8s.io/docker.io/registry-1.docker.io/auth.docker.io/quay.io/ghcr.io/10.77.0.2 \
    --address=/pkgs.k8s.io/dl.k8s.io/github.com/download.docker.com/10.77.0.3
  local start=$SECONDS
  until services_answer; do
    ((SECONDS - start < 60)) || { tail -n 5 "$dir"/*.log >&2; die "the lab's services don't respond"; }
    sleep 0.1
  done
}

# service NAME COMMAND…: runs in the background, and continues when this command ends.
service() {
  local log=$STATE/services/$1.log
  shift
  (
    cgroup_join services $BASHPID
    unlocked exec setsid ip netns exec "$NETNS" "$@" > "$log" 2>&1 < /dev/null &
  )
}

services_answer() {
  local listening
  listening=$(in_lab ss -Hltun)
  for at in 10.77.0.1:53 10.77.0.2:443 10.77.0.3:80 10.77.0.3:443; do
    grep -q " $at " <<< "$listening" || return 1
  done
}
