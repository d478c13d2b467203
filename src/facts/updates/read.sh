# Prints the updates of this machine: apt's lines `Inst …`, and `kept NAME` for those that it won't make. It downloads fresh
# package lists into a temporary folder, so that the machine stays as it is.
#
# $kb_held are packages that must keep their versions, even if somebody has removed their hold.
# shellcheck disable=SC2086 # lists of names
set -f
export LC_ALL=C
kb_work=$(mktemp -d /var/tmp/kbootstrap-updates.XXXXXX) || exit
trap 'rm -rf "$kb_work"' EXIT
trap 'exit 1' HUP TERM
# apt downloads as the user _apt. With the machine's own lists, it only needs those that have changed.
chmod 755 "$kb_work"
mkdir -p "$kb_work/lists/partial"
find /var/lib/apt/lists -maxdepth 1 -type f ! -name lock ! -empty -exec cp -p -t "$kb_work/lists" {} +
# These hooks would record an update of the machine's own lists.
cat > "$kb_work/apt.conf" << CONF
#clear APT::Update::Pre-Invoke;
#clear APT::Update::Post-Invoke;
#clear APT::Update::Post-Invoke-Success;
Dir::State::Lists "$kb_work/lists";
Dir::Cache::pkgcache "$kb_work/pkgcache.bin";
Dir::Cache::srcpkgcache "$kb_work/srcpkgcache.bin";
CONF
timeout -k 10 240 apt-get -c "$kb_work/apt.conf" -q --error-on=any -o Acquire::Retries=1 update > "$kb_work/log" 2>&1 ||
  echo "stale $(grep -m 1 '^E: ' "$kb_work/log" || echo 'the download has failed')"

# After an interrupted installation, apt may be unable to tell more until that is finished.
kb_unfinished=$(dpkg-query -W -f '${db:Status-Status}\n' | grep -vxE 'installed|not-installed|config-files')
[ -z "$kb_unfinished" ] || echo unfinished

# kb_simulate ARGUMENT…: ends the script if apt fails.
kb_simulate() {
  apt-get -c "$kb_work/apt.conf" -q -s "$@" > "$kb_work/log" 2>&1 && return
  echo "failed $(grep -m 1 '^E: ' "$kb_work/log")"
  exit
}

# kb_has_fix NAME VERSION: whether an archive for security updates has a newer version. apt may prefer an even newer one.
kb_has_fix() {
  # shellcheck disable=SC2013 # a version is one word
  for kb_fixed in $(awk -v name="${1%:*}" '{ sub(/:.*/, "", $1) } $1 == name && /-security[\/ ]/ { print $3 }' "$kb_work/versions"); do
    if dpkg --compare-versions "$kb_fixed" gt "$2"; then return 0; fi
  done
  return 1
}

# Unlike dist-upgrade, this never removes a package.
kb_simulate --with-new-pkgs upgrade
# Ubuntu 22.04 has phased updates in the first list, later releases in the second.
awk '/^[^ ]/ { listed = /^The following (packages have been kept back|upgrades have been deferred due to phasing):/; next }
  listed { for (i = 1; i <= NF; i++) print "kept", $i }' "$kb_work/log"
sed -n 's/^Inst \([^ ]*\) \[\([^ ]*\)\] (\([^ ]*\) .*/\1 \2 \3/p' "$kb_work/log" > "$kb_work/upgrades"
if [ "$kb_security_only" = true ]; then
  cut -d ' ' -f 1 "$kb_work/upgrades" | xargs -r apt-cache -c "$kb_work/apt.conf" madison > "$kb_work/versions"
fi
kb_wanted=
while read -r kb_name kb_old kb_new; do
  case " $kb_held " in *" ${kb_name%:*} "*) echo "kept $kb_name" && continue ;; esac
  if [ "$kb_security_only" = false ] || kb_has_fix "$kb_name" "$kb_old"; then kb_wanted="$kb_wanted $kb_name=$kb_new"; fi
done < "$kb_work/upgrades"
[ -n "$kb_wanted" ] || exit 0
# The same command as in the run, so that the plan also has what these need.
kb_simulate install --only-upgrade --no-remove $kb_wanted
grep '^Inst ' "$kb_work/log"
