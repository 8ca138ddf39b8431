#!/usr/bin/env bash
# Runs a command, the tests in containers, and then prints which images they have used.
# A Docker daemon must be running.
set -euo pipefail
cd "$(dirname "$0")/.."
docker info >/dev/null 2>&1 || {
  echo "test-containers: no Docker daemon answers; start Docker (as root on Debian: make deps, then scripts/docker-up.sh)" >&2
  exit 3
}
ZOOKEEPER_IMAGE=${ZOOKEEPER_IMAGE:-$(scripts/images.sh)}
# The output of tests that pass is hidden, so they name their images in a file.
TEST_IMAGE_LOG=$(mktemp)
trap 'cat "$TEST_IMAGE_LOG"; rm -f "$TEST_IMAGE_LOG"' EXIT
export ZOOKEEPER_IMAGE TEST_IMAGE_LOG
"$@"
