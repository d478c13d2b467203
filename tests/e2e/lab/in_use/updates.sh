# shellcheck shell=sh
# offer NAME REPOSITORY SCRIPT: installs version 1 of a package, and publishes version 2, which runs this script when it's installed.
offer() {
  mkdir -p "/srv/$2" "/srv/build/$1/DEBIAN"
  cd "/srv/build/$1" || exit
  for version in 1 2; do
    printf '%s\n' "Package: $1" "Version: $version" 'Architecture: all' 'Maintainer: lab' 'Description: lab' > DEBIAN/control
    if [ $version = 2 ]; then printf '#!/bin/sh\n%s\n' "$3" | install /dev/stdin DEBIAN/postinst; fi
    dpkg-deb -Znone --build . "/srv/$2/$1.deb" > /dev/null
    if [ $version = 1 ]; then dpkg -i "/srv/$2/$1.deb" > /dev/null; fi
  done
  {
    cat DEBIAN/control
    printf '%s\n' "Filename: ./$1.deb" "Size: $(stat -c %s "/srv/$2/$1.deb")" "SHA256: $(sha256sum < "/srv/$2/$1.deb" | cut -c -64)"
  } > "/srv/$2/Packages"
  echo "deb [trusted=yes] copy:/srv/$2 ./" > "/etc/apt/sources.list.d/$2.list"
}

offer lab-tool lab-updates :
offer lab-fix lab-security "if ${reboots:?}; then touch /run/reboot-required; fi"
