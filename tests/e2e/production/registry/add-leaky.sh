#!/bin/sh
# add-leaky.sh FOLDER VERSION: makes the Go program in FOLDER use the module that the lab's vulnerability database knows.
# v1.0.0 is vulnerable, and v1.0.1 is fixed. It's vendored, because it exists nowhere.
set -eu
cd "$1"
module=example.com/leaky
mkdir -p "vendor/$module"
echo 'package leaky' > "vendor/$module/leaky.go"
printf '# %s %s\n## explicit\n%s\n' "$module" "$2" "$module" > vendor/modules.txt
printf 'package main\n\nimport _ "%s"\n' "$module" > leaky.go
go mod edit "-require=$module@$2"
