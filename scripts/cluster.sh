#!/usr/bin/env bash
# Reaches the cluster that "docker compose up" or "make up" started, in the same way with Docker
# and without. See docs/containers.md.
set -euo pipefail
# shellcheck source=scripts/services/common.sh
. "$(dirname "$0")/services/common.sh"

usage() {
  cat <<TEXT
Usage: cluster COMMAND

  zkcli [COMMAND]           Apache's zkCli: one command, or its prompt
  fault OP BROKER [flags]   make broker 1, 2 or 3 fail; "fault --help" lists the operations
  timeline show [flags]     the events of the controllers and brokers; also explain and replay
  logs SERVICE [--follow]   a service's log
  kill SERVICE...           end services with SIGKILL
  stop [SERVICE...]         stop services, or all, and keep their data
  start [SERVICE...]        start them again
  status, topics, doctor... any other command of zkcontroller

Services: $services
TEXT
}

check_services() {
  local name
  for name in "$@"; do
    [[ $name =~ ^[a-z0-9]+$ && " $services " = *" $name "* ]] || fail 2 "there is no service \"$name\"; give one of: $services"
  done
}

# What runs counts for more than what a stopped cluster has left.
choose_kind() {
  if any_running processes; then
    kind=processes
  elif [ "${UP:-}" != java ] && containers_exist; then
    kind=containers
  elif [ -e "$state/mark" ]; then
    kind=processes
  else
    fail 3 "this clone has no cluster${COMPOSE_PROJECT_NAME:+ named $project}; start one with \"docker compose up --detach\" or \"make up\""
  fi
}

# Drops zkCli's log and its report of the connection.
only_the_answer() {
  awk '!/^$|^Connecting to |^WATCHER::$|^WatchedEvent state:SyncConnected type:None|^[0-9-]+ [0-9:,]+ \[myid:/ { print; fflush() }'
}

zkcli() {
  if [ $# = 0 ]; then
    "${kind}_zkcli"
  else
    "${kind}_zkcli" -waitforconnection "$@" </dev/null 2>&1 | only_the_answer
  fi
}

# Each broker has an admin port of its own.
fault() {
  local n
  case ${2:-} in
    [123]) "${kind}_fault" "broker$2" "$@" ;;
    all) for n in 1 2 3; do "${kind}_fault" broker$n "$1" $n "${@:3}"; done ;;
    *)
      [[ " $* " =~ \ (--help|-h)\  ]] || fail 2 "give the operation, then the broker (1, 2, 3 or all), then flags: cluster fault kill 2"
      "${kind}_program" fault --help
      ;;
  esac
}

logs() {
  check_services "${1:-}"
  case ${*:2} in
    "") "${kind}_logs" "$1" ;;
    -f | --follow) "${kind}_logs" "$1" -f ;;
    *) fail 2 "logs takes one service, and --follow" ;;
  esac
}

end() { # SIGNAL SERVICE...
  local name
  check_services "${@:2}"
  for name in "${@:2}"; do "${kind}_end" "$1" "$name"; done
}

case ${1:-} in
  "") usage >&2 && exit 2 ;;
  help | -h | --help) usage && exit ;;
esac
choose_kind
command=$1
shift
case $command in
  zkcli | fault | logs) "$command" "$@" ;;
  timeline) "${kind}_timeline" "${@:---help}" ;;
  kill) end KILL "${@:-}" ;;
  stop) if [ $# = 0 ]; then stop_all; else end TERM "$@"; fi ;;
  start)
    # shellcheck disable=SC2086 # a list of words
    [ $# != 0 ] || set -- $services
    check_services "$@"
    start "$@"
    ;;
  *) "${kind}_program" "$command" "$@" ;;
esac
