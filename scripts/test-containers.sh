#!/usr/bin/env bash
# Runs a command, the tests with containers, with the variables that testcontainers needs here.
# A Docker daemon must be running.
set -euo pipefail
cd "$(dirname "$0")/.."
docker info >/dev/null 2>&1 || {
  echo "test-containers: no Docker daemon answers; start Docker (as root on Debian: make deps, then scripts/docker-up.sh)" >&2
  exit 3
}
ZOOKEEPER_IMAGE=$(scripts/images.sh)
export ZOOKEEPER_IMAGE
# Ryuk removes what a killed test leaves; it is an image of its own.
ryuk=testcontainers/ryuk:0.14.0
docker image inspect $ryuk >/dev/null 2>&1 || docker pull -q $ryuk >/dev/null 2>&1 || export TESTCONTAINERS_RYUK_DISABLED=true
# Inside a machine made from an image, testcontainers would look for published
# ports at the bridge's gateway; ours are on loopback alone.
[ ! -e /.dockerenv ] || export TESTCONTAINERS_HOST_OVERRIDE=127.0.0.1
exec "$@"
