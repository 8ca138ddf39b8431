#!/usr/bin/env bash
# Installs or fetches the real servers that the tests run against, and prints
# what the tests are to be told, for eval:
#
#   vars=$(scripts/real-parts.sh docker java kafka python browser) && eval "$vars"
#
# A part that cannot be had is named on stderr with the reason; the exit code is
# 3 if it is one that REQUIRE_REAL names, else 0 (its tests then say why they skip).
set -euo pipefail
cd "$(dirname "$0")/.."
jars=${ZKC_JARS:-$PWD/.cache/jars}
mkdir -p .cache "$jars"
code=0
lacks() { # PART REASON
  echo "real parts: no $1: $2" >&2
  case ",${REQUIRE_REAL:-}," in *",$1,"*) code=3 ;; esac
}
wants() { case " $parts " in *" $1 "*) true ;; *) false ;; esac; }
# apt_install installs Debian packages if it may; callers check for what they need afterwards.
apt_install() {
  if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then return; fi
  { apt-get update -q && DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=300 \
    install -y -q --no-install-recommends "$@"; } >>.cache/apt.log 2>&1 || echo "real parts: cannot install $*, see .cache/apt.log" >&2
}
parts="${*:-docker java kafka python browser}"

echo "export ZKC_JARS='$jars'"
if wants java || wants kafka; then
  java -version >/dev/null 2>&1 || apt_install openjdk-17-jdk-headless maven
  if ! java -version >/dev/null 2>&1; then
    lacks java "java is missing; install a JDK of 11 or later"
    lacks kafka "it needs java"
  elif ! scripts/jars.sh "$jars" zk-3.9.5; then
    lacks java "the jars of ZooKeeper 3.9.5 are missing under $jars"
  elif wants kafka && ! scripts/jars.sh "$jars" 3.9.1 2.4.1; then
    lacks kafka "the jars of Kafka 3.9.1 and 2.4.1 are missing under $jars"
  fi
fi
if wants kafka && ! command -v kcat >/dev/null; then apt_install kcat; fi
if wants lint && ! command -v shellcheck >/dev/null; then apt_install shellcheck; fi
if wants lint && ! command -v npm >/dev/null; then apt_install nodejs npm; fi
if wants browser; then
  has_browser() { type -P "${TEST_BROWSER:-chromium}" >/dev/null || type -P chromium-browser >/dev/null || type -P google-chrome >/dev/null; }
  has_browser || apt_install chromium
  has_browser || lacks browser "chromium is missing; install it, or name it in TEST_BROWSER"
  # Without a font, pages have no text to click on or to look at.
  [ -n "$(fc-list 2>/dev/null)" ] || apt_install fontconfig fonts-dejavu-core
fi
if wants docker && ! docker compose version >/dev/null 2>&1 && ! command -v docker-compose >/dev/null; then apt_install docker-compose; fi
# Debian's own ZooKeeper is of another release than the jars.
if wants java && [ ! -e /usr/share/java/zookeeper.jar ]; then apt_install zookeeper; fi
# kazoo's own tests run in a virtual environment with what PyPI has; the summaries of other judges need Python, too.
if wants python && ! python3 -c 'import ensurepip, venv' 2>/dev/null; then
  apt_install python3 python3-venv
  python3 -c 'import ensurepip, venv' 2>/dev/null || lacks python "python3 with its venv module is missing; install Python 3 (Debian: python3-venv)"
fi
if wants docker; then
  if ! vars=$(scripts/docker-up.sh); then
    lacks docker "see above"
  elif ! scripts/images.sh "$jars"; then
    lacks docker "the image zookeeper:3.9 is missing"
  fi
  [ -z "${vars:-}" ] || echo "$vars"
fi
exit $code
