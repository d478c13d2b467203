# shellcheck shell=bash
# Sourced after common.sh. An asset is a folder $LAB_CACHE/NAME-DIGEST that never changes: it's built under a name ending in
# .tmp, and renamed when it's complete. DIGEST covers the recipe and the assets that it needs, so a changed recipe rebuilds
# only what depends on it. assets/list lists all assets.

declare -gA ASSET_DIGEST=() ASSET_RECIPE=() ASSET_NEEDS=() ASSET_TITLE=()
declare -ga ASSET_NAMES=() ASSET_DEFAULT=()

# asset NAME: prints the folder of a built asset.
asset() {
  read_assets
  [ -n "${ASSET_DIGEST[$1]-}" ] || die "there is no asset \`$1\` (tests/lab/assets/list names them)"
  is_built "$1" || die "the lab's $1 is not built yet: run \`lab assets $1\`"
  echo "$LAB_CACHE/$1-${ASSET_DIGEST[$1]}"
}

is_built() { [ -d "$LAB_CACHE/$1-${ASSET_DIGEST[$1]}" ]; }

# releases FOLDER: prints this folder of all releases of Kubernetes that are built, and of other assets with images.
releases() {
  read_assets
  local name folder
  for name in "${ASSET_NAMES[@]}"; do
    folder=$LAB_CACHE/$name-${ASSET_DIGEST[$name]}/$1
    case $name in release-* | image-* | metallb | traefik | cert-manager | conformance | vm*) [ ! -d "$folder" ] || echo "$folder" ;; esac
  done
}

# Reads assets/list, where each asset comes after those that it needs, and computes all digests. Most of them depend on the keys,
# so they are computed again until the keys exist.
read_assets() {
  [ "${ASSET_DIGEST[keys]-none}" = none ] || return 0
  ASSET_NAMES=() ASSET_DEFAULT=()
  local name recipe needs title default=1
  while IFS='|' read -r name recipe needs title; do
    # Remove the padding of the column.
    read -r name <<< "$name"
    case $name in
      "# Only built on request"*) default=0 ;;
    esac
    case $name in "" | \#*) continue ;; esac
    ASSET_NAMES+=("$name")
    [ "$default" = 0 ] || ASSET_DEFAULT+=("$name")
    read -r "ASSET_RECIPE[$name]" <<< "$recipe"
    read -r "ASSET_NEEDS[$name]" <<< "$needs"
    read -r "ASSET_TITLE[$name]" <<< "$title"
    ASSET_DIGEST[$name]=$(asset_digest "$name")
  done < "$LAB_DIR/assets/list"
}

asset_digest() {
  local recipe=${ASSET_RECIPE[$1]%% *} need
  # Keys are created once and kept, even if their recipe changes.
  if [ "$recipe" = keys ]; then
    local have=("$LAB_CACHE/$1"-????????????)
    if [ -d "${have[0]}" ]; then echo "${have[0]##*-}"; else echo none; fi
    return
  fi
  # Read the files without starting processes, because this runs before every other command.
  local LC_ALL=C file content text=${ASSET_RECIPE[$1]}$'\n' files=("$LAB_DIR/assets/$recipe.sh")
  shopt -s globstar nullglob
  # Other files of a recipe are in a folder with its name, or listed in it as "# uses: FILE…".
  for file in "$LAB_DIR/assets/$recipe"/**; do [ -d "$file" ] || files+=("$file"); done
  IFS= read -rd '' content < "${files[0]}" || true
  if [[ $content =~ $'\n# uses: '([^$'\n']+) ]]; then
    for file in ${BASH_REMATCH[1]}; do files+=("$LAB_DIR/assets/$file"); done
  fi
  for file in "${files[@]}"; do
    IFS= read -rd '' content < "$file" || true
    text+=$content
  done
  for need in ${ASSET_NEEDS[$1]}; do text+="$need ${ASSET_DIGEST[$need]}"$'\n'; done
  text=$(printf %s "$text" | sha256sum)
  echo "${text:0:12}"
}
