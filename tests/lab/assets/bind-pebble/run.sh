#!/bin/sh
# Runs the program that has this file's name, with the libraries of the asset.
files=${0%/*}/files
program=$files/usr/bin/${0##*/}
[ -e "$program" ] || program=$files/usr/sbin/${0##*/}
exec "$files/lib/x86_64-linux-gnu/ld-linux-x86-64.so.2" \
  --library-path "$files/lib/x86_64-linux-gnu:$files/usr/lib/x86_64-linux-gnu" "$program" "$@"
