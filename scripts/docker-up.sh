#!/usr/bin/env bash
# Starts a Docker daemon as root, unless one answers. It goes on running; the
# script prints its process id.
#
# Exit codes: 0 a daemon answers; 3 none does and none can be started.
set -euo pipefail
log=${DOCKERD_LOG:-${TMPDIR:-/tmp}/zkcontroller-dockerd.log}

fail() {
  echo "docker: $*" >&2
  exit 3
}

# The client's version says nothing; only "info" asks the daemon.
answers() { docker info >/dev/null 2>&1; }

# A daemon that was killed leaves its pid file, and the next one refuses to start.
# Nothing stands behind the file if that process runs no dockerd (any more).
forget_killed() {
  local file=/var/run/docker.pid
  [ -e "$file" ] || return 0
  case $(readlink "/proc/$(cat "$file")/exe" 2>/dev/null) in
    */dockerd) ;;
    *) rm -f "$file" /var/run/docker/containerd/containerd.pid ;;
  esac
}

start() {
  [ "$(id -u)" = 0 ] || fail "no daemon answers, and only root may start one; start Docker (or join group docker)"
  command -v dockerd >/dev/null || fail "dockerd is missing; install Docker (on Debian: make deps)"
  forget_killed
  setsid nohup dockerd >"$log" 2>&1 </dev/null &
  local pid=$! i
  for ((i = 0; i < 300; i++)); do
    answers && echo "$pid" && return
    kill -0 "$pid" 2>/dev/null || break
    sleep 0.1
  done
  fail "dockerd does not come up, see $log"
}

answers || start
