#!/usr/bin/env bash
# Ends this clone's cluster, which scripts/up.sh or Compose started, and deletes its data.
# With UP=docker it ends only containers, and with UP=java only processes.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=scripts/services/common.sh
. scripts/services/common.sh

if [ "${UP:-}" != docker ]; then
  kind=processes
  stop_all
  rm -rf "$state"
fi
if [ "${UP:-}" != java ] && has_docker; then
  if folder=$(other_clone); then
    say "the Compose project $project was started from $folder, so its containers stay"
  elif containers_exist; then
    compose down --volumes >&2
  elif [ -n "$(docker volume ls --quiet --filter "label=com.docker.compose.project=$project")" ]; then
    say "the Compose project $project has volumes but no container that shows whose they are; to delete them, run: docker compose down --volumes"
  fi
fi
