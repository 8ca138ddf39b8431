# shellcheck shell=bash
# What up.sh, down.sh and cluster.sh know about the services of docker-compose.yml.
#
# The services run as containers or as processes. containers.sh and processes.sh define the same
# operations, each under its own prefix, and $kind names the one in use:
#
#   running SERVICE         whether it runs
#   launch SERVICE          starts it, without waiting
#   ready SERVICE           whether it serves since its last launch
#   end TERM|KILL SERVICE   ends it if it runs, and waits for that
#   logs SERVICE [-f]       prints its log
#   program ARGUMENT...     runs zkcontroller against the cluster
#   fault SERVICE ARGUMENT...
#   timeline ARGUMENT...
#   zkcli ARGUMENT...
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# In the order in which they start.
services="zookeeper controller standby broker1 broker2 broker3 dashboard"
kind=

say() { echo "$(basename "$0" .sh): $*" >&2; }
fail() { # EXIT-CODE MESSAGE
  say "$2"
  exit "$1"
}

# The name becomes part of a path that down.sh deletes.
[[ ${COMPOSE_PROJECT_NAME:-default} =~ ^[a-z0-9][a-z0-9_-]*$ ]] ||
  fail 2 "COMPOSE_PROJECT_NAME=$COMPOSE_PROJECT_NAME is not a project's name; use lowercase letters, digits, - and _"
case ${UP:-} in
  "" | docker | java) ;;
  *) fail 2 "UP=$UP is unknown; give docker or java, or unset it" ;;
esac

# shellcheck source=scripts/services/containers.sh
. "$root/scripts/services/containers.sh"
# shellcheck source=scripts/services/processes.sh
. "$root/scripts/services/processes.sh"

port_variable() { echo "ZKC_PORT_$1" | tr '[:lower:]' '[:upper:]'; }

port_of() { # SERVICE
  local variable default
  variable=$(port_variable "$1")
  case $1 in
    zookeeper) default=2181 ;;
    controller) default=19090 ;;
    broker?) default=1909${1#broker} ;;
    standby) default=19094 ;;
    dashboard) default=9097 ;;
  esac
  echo "${!variable:-$default}"
}

any_running() { # KIND
  local name
  for name in $services; do
    if "$1_running" "$name"; then return; fi
  done
  return 1
}

not_running() { say "$1 is not running; start it with: cluster start" && return 3; }
require() { "${kind}_running" "$1" || not_running "$1"; }

registered() { # BROKER-SERVICE
  "${kind}_program" zk stat "/brokers/ids/${1#broker}" --timeout 5s </dev/null >/dev/null 2>&1
}

# Waits until a service is ready. If it ends or takes too long, this prints the end of its log and fails.
await() { # SERVICE
  local deadline=$((SECONDS + 120)) problem=
  until "${kind}_ready" "$1" >/dev/null 2>&1; do
    if ! "${kind}_running" "$1"; then
      problem="has ended"
    elif [ $SECONDS -ge $deadline ]; then
      problem="is not ready after two minutes"
    fi
    if [ -n "$problem" ]; then
      say "$1 $problem. The end of its log:"
      "${kind}_logs" "$1" | sed '/^[[:space:]]at /d' | tail -n 10 >&2 # without Java's stack frames
      return 1
    fi
    sleep 0.2
  done
}

# A fault such as "kill" ends the emulated broker, and leaves its service running.
down_by_fault() { # BROKER-SERVICE
  [[ $("${kind}_fault" "$1" status "${1#broker}" --output json 2>/dev/null) = *'"phase": "down"'* ]]
}

# Starts those of the services that are down, in the order of $services.
start() { # SERVICE...
  local name deadline
  for name in $services; do
    [[ " $* " = *" $name "* ]] || continue
    [ "$name" = zookeeper ] || require zookeeper || return # without Docker, another cluster may have its port
    if ! "${kind}_running" "$name"; then
      # The id of a killed broker is taken until its session expires.
      deadline=$((SECONDS + 60))
      while [[ $name = broker? && $SECONDS -lt $deadline ]] && registered "$name"; do sleep 0.5; done
      "${kind}_launch" "$name" || return
    elif [[ $name != broker? ]]; then
      continue
    elif down_by_fault "$name"; then
      "${kind}_fault" "$name" start "${name#broker}" >/dev/null || return
    fi
    await "$name" || return
  done
}

# Stops all services. The brokers need a controller for their controlled shutdown, and the standby
# would take over if it outlived the controller.
stop_all() {
  local name
  for name in dashboard broker3 broker2 broker1 standby controller zookeeper; do
    "${kind}_end" TERM "$name"
  done
}
