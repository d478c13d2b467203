#!/bin/bash
# create.sh FOLDER NAME HOST PORT: a bare repository, a clone of it, and a deploy key that can only read it. One sshd serves
# all repositories in FOLDER. Run it with `lab run`, so that sshd is in the lab's network and ends with the lab.
set -euo pipefail
folder=$1 name=$2 host=$3 port=$4
mkdir -p "$folder" /run/sshd
cd "$folder"

if [ ! -f "$name.key" ]; then
  git init --quiet --bare --initial-branch=main "$name.git"
  git init --quiet --initial-branch=main "$name"
  git -C "$name" config user.name Lab
  git -C "$name" config user.email lab@example.com
  git -C "$name" config commit.gpgsign false
  git -C "$name" remote add origin "$folder/$name.git"
  git -C "$name" commit --quiet --allow-empty --message Start
  git -C "$name" push --quiet --set-upstream origin main
  ssh-keygen -q -t ed25519 -N '' -C "$name" -f "$name.key"
  echo "restrict,command=\"git-upload-pack $folder/$name.git\" $(cat "$name.key.pub")" >> authorized_keys
fi

if [ ! -f host-key ]; then
  ssh-keygen -q -t ed25519 -N '' -C '' -f host-key
  echo "[$host]:$port $(cat host-key.pub)" > known_hosts
fi

is_listening() { [ -n "$(ss -Hltn "src $host:$port")" ]; }
if ! is_listening; then
  /usr/sbin/sshd -f /dev/null -E "$folder/sshd.log" -h "$folder/host-key" -o "ListenAddress=$host:$port" -o PidFile=none \
    -o "AuthorizedKeysFile=$folder/authorized_keys" -o StrictModes=no -o PermitRootLogin=forced-commands-only \
    -o AuthenticationMethods=publickey -o AllowUsers=root
fi
until is_listening; do
  ((SECONDS < 30)) || { cat sshd.log >&2; exit 1; }
  sleep 0.1
done
