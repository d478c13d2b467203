# argocd.sh ARGOCD_TAG VALKEY_TAG ARGOCD VALKEY HELM KUSTOMIZE: the images of the component `gitops`, with the paths, users,
# entrypoints and variables of the published ones. The programs are Debian's, and conda-forge's in the last four versions.
# uses: apt.sh image.sh image.py
command -v micromamba > /dev/null || {
  echo 'this asset needs micromamba: install it, then run the same command' >&2
  exit 1
}
micromamba create --quiet --yes --no-deps --root-prefix "$OUT/.conda" --prefix "$OUT/.conda/all" --override-channels \
  --channel conda-forge "argocd-cli==$3" "valkey-server==$4" "kubernetes-helm==$5" "kustomize==$6"
programs=$OUT/.conda/all/bin argocd=$OUT/argocd valkey=$OUT/valkey
(
  . "$(dirname "$0")/apt.sh"
  # unpack FOLDER PACKAGE…: with what they need, except Perl and dpkg.
  unpack() {
    download_whole "${@:2}"
    rm -f "$archives"/{perl,libperl,git-man,dpkg,debconf}*.deb
    mkdir -p "$1/usr/local/bin"
    for deb in "$archives"/*.deb; do dpkg-deb -x "$deb" "$1"; done
    rm -rf "$archives"/*.deb "$1"/usr/share/{doc,man,locale,info}
    ln -sf dash "$1/bin/sh"
  }
  unpack "$argocd" git tini ca-certificates gpg gpg-agent openssh-client dash coreutils sed grep
  unpack "$valkey" libssl3 dash
)
. "$(dirname "$0")/image.sh"

# image_in FOLDER VARIABLES ARGUMENT…: `image` with a working directory and more variables. As options of image.py, they
# would rebuild all other images.
image_in() {
  sed -e "s|\"WorkingDir\": \"/\"|\"WorkingDir\": \"$1\"|" -e "s|\"Env\": \[|&*\"$2\".split(), |" \
    "$(dirname "$0")/image.py" > "$work/image.py"
  grep -qF "\"WorkingDir\": \"$1\"" "$work/image.py"
  grep -qF "$2" "$work/image.py"
  python3 "$work/image.py" "$OUT/images" "${@:3}"
}

mkdir -p "$argocd"/{home/argocd,etc/ssl/certs,app/config/{ssh,tls,gpg/{source,keys}}}
cat "$argocd"/usr/share/ca-certificates/mozilla/*.crt > "$argocd/etc/ssl/certs/ca-certificates.crt"
cat "$base/etc/passwd" - <<< 'argocd:x:999:999::/home/argocd:/bin/sh' > "$argocd/etc/passwd"
cat "$base/etc/group" - <<< 'argocd:x:999:' > "$argocd/etc/group"
touch "$argocd/app/config/ssh/ssh_known_hosts"
ln -s /app/config/ssh/ssh_known_hosts "$argocd/etc/ssh/ssh_known_hosts"
for name in server repo-server cmp-server application-controller dex notifications applicationset-controller k8s-auth \
  commit-server; do
  ln -s /usr/local/bin/argocd "$argocd/usr/local/bin/argocd-$name"
done
install "$programs"/{argocd,helm,kustomize} "$argocd/usr/local/bin"
image_in /home/argocd 'ARGOCD_USER_ID=999 DEBIAN_FRONTEND=noninteractive USER=argocd GRPC_ENABLE_TXT_SERVICE_CONFIG=false' \
  "argoproj/argocd:v$1" --base "$base" --base "$argocd" --user 999 --entrypoint '/usr/bin/tini --'

mkdir "$valkey/data"
cat "$base/etc/passwd" - <<< 'valkey:x:999:1000::/home/valkey:/sbin/nologin' > "$valkey/etc/passwd"
cat "$base/etc/group" - <<< 'valkey:x:1000:' > "$valkey/etc/group"
printf '#!/bin/sh\nexec "$@"\n' > "$work/docker-entrypoint.sh"
install "$programs"/valkey-{server,cli} "$work/docker-entrypoint.sh" "$valkey/usr/local/bin"
image_in /data "VALKEY_VERSION=$2" \
  "valkey/valkey:$2-alpine" --base "$base" --base "$valkey" --entrypoint docker-entrypoint.sh --cmd valkey-server
rm -rf "$OUT/.conda" "$argocd" "$valkey"
