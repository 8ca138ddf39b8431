#!/usr/bin/env bash
# Installs the Debian packages that the targets beyond "make check" need, and lists them first.
# Nothing else in this project leaves a system package installed. It only checks the toolchains,
# because Debian 12's are too old.
#
# Exit codes: 0 nothing is missing any more; 3 a toolchain is missing, this is not root on Debian, or apt-get failed.
# shellcheck disable=SC2317 # functions are called by name, through need
set -euo pipefail
missing=()
need() { # PACKAGES CHECK...: the packages are missing if the check fails
  local packages
  read -ra packages <<<"$1"
  "${@:2}" >/dev/null 2>&1 || missing+=("${packages[@]}")
}
has() { command -v "$1"; }
has_browser() { has "${TEST_BROWSER:-chromium}" || has chromium-browser || has google-chrome; }
has_fonts() { [ -n "$(fc-list)" ]; }
has_docker() { docker info || has dockerd; }
has_static_busybox() { [ -x /bin/busybox ] && ! ldd /bin/busybox; }
has_cc() { echo '#include <stdlib.h>' | cc -E -; }
has_kerberos() { has kinit && PATH=$PATH:/usr/sbin has krb5kdc && PATH=$PATH:/usr/sbin has kadmin.local; }
has_compose() { docker compose version || has docker-compose; }

code=0
toolchain() { # NAME LEAST_VERSION COMMAND...: the first number that the command prints is the version
  [ -z "${SUDO_USER:-}" ] || return 0 # sudo has replaced the user's PATH
  if ! [[ $("${@:3}" 2>/dev/null) =~ [0-9]+(\.[0-9]+)* ]] || ! printf '%s\n' "$2" "${BASH_REMATCH[0]}" | sort -CV; then
    echo "deps: install $1 $2 or later yourself, and put it first in PATH" >&2
    code=3
  fi
}

# make test-real, make lint, make package
toolchain JDK 25 javac -version
toolchain Maven 3.10 mvn -B -version
toolchain Python 3.15 python3 --version
toolchain Node.js 26 node --version
# make test-real
need kcat has kcat
need "krb5-kdc krb5-admin-server krb5-user" has_kerberos
need procps has ps
need zookeeper test -e /usr/share/java/zookeeper.jar # of another release than the jars
# make incidents, for SASL in old releases of Kafka
need openjdk-17-jre-headless compgen -G '/usr/lib/jvm/java-17-*/bin/java'
# make test-containers; BusyBox goes into the stand-in image of scripts/images.sh
need "docker.io iptables" has_docker
need docker-compose has_compose
need busybox-static has_static_busybox
# make browser; without a font, pages have no text to click on
need chromium has_browser
need "fontconfig fonts-dejavu-core" has_fonts
# make race, make lint; make test-install also needs git and man, and runs without lintian
need "gcc libc6-dev" has_cc
need git has git
need man-db has man
need shellcheck has shellcheck
# make transactions, which compiles librdkafka's tests, and make client-bugs
need g++ has g++
need rapidjson-dev test -e /usr/include/rapidjson/document.h
need zlib1g-dev test -e /usr/include/zlib.h
need python3.11 has python3.11 # for an old client that has no later wheel

if [ ${#missing[@]} = 0 ]; then
  echo "deps: no Debian package is missing"
  exit $code
fi
echo "deps: these Debian packages are missing: ${missing[*]}"
if [ "$(id -u)" != 0 ] || ! has apt-get >/dev/null; then
  echo "deps: only root on Debian can install them; run \"sudo make deps\" there, or install what your system calls them" >&2
  exit 3
fi
{ apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=300 \
  install -y -qq --no-install-recommends "${missing[@]}" >/dev/null; } || exit 3
echo "deps: installed"
exit $code
