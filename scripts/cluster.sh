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
  start [SERVICE...]        start them again, also a broker that a fault has ended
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

# Each broker has an admin port of its own, which is closed while its service is stopped.
fault_on() { # BROKER OP [flags]
  if "${kind}_running" "broker$1" || [[ ! $2 =~ ^(start|restart|bounce)$ ]]; then
    "${kind}_fault" "broker$1" "$2" "$1" "${@:3}"
  else
    start "broker$1" && echo "broker $1 started"
  fi
}

# Runs status or heal, which take no broker, on all three. Like dev's, heal starts those that are down.
fault_everywhere() { # OP [flags]
  local name code=0
  for name in broker1 broker2 broker3; do
    if [ "$1" = heal ] && ! "${kind}_running" $name; then start $name || return; fi
    if [[ " $*" =~ \ (-o|--output) ]]; then # a document for each broker
      "${kind}_fault" $name "$@" || code=$?
    elif "${kind}_running" $name; then
      "${kind}_fault" $name "$@" | sed "s/^/$name: /" || code=$?
    else
      echo "$name: not running"
    fi
  done
  return $code
}

only_dev() { fail 2 "only dev has \"fault $1\"; $2"; }

fault() {
  local n
  if [[ " $* " =~ \ (--help|-h)\  ]]; then
    "${kind}_program" fault --help
    echo
    "${kind}_program" help operations
    printf '\n%s\n%s\n' "Only dev has change-address, add-broker, move-leader, delete-topic, cluster" "and group."
    return
  fi
  case ${1:-} in
    move-leader) only_dev "$1" "put the broker first with \"cluster reassign\", then run \"cluster elect preferred\"" ;;
    delete-topic) only_dev "$1" "run \"cluster topics delete\"" ;;
    cluster) only_dev "$1" "run \"cluster status\"" ;;
    group) only_dev "$1" "ask with a Kafka client, such as kafka-consumer-groups.sh" ;;
    add-broker | change-address) only_dev "$1" "this cluster has three brokers at fixed addresses" ;;
  esac
  case ${1:-}:${2:--} in
    status:-* | heal:-*) fault_everywhere "$@" ;;
    heal:all) fault_everywhere heal "${@:3}" ;;
    *:[123]) fault_on "$2" "$1" "${@:3}" ;;
    *:all) for n in 1 2 3; do fault_on $n "$1" "${@:3}"; done ;;
    *) fail 2 "give the operation, then the broker (1, 2, 3 or all), then flags: cluster fault kill 2" ;;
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

# The event log is the source, unless the command names ZooKeeper, as the dashboard's suggestions do.
timeline() {
  if [[ " $* " =~ \ --zookeeper[\ =] ]]; then
    "${kind}_program" timeline "$@"
  else
    "${kind}_timeline" "${@:---help}"
  fi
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
  zkcli | fault | timeline | logs) "$command" "$@" ;;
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
