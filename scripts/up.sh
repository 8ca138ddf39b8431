#!/usr/bin/env bash
# Starts the services of docker-compose.yml on loopback, and prints where they are. Without Docker
# they run as processes, with Java for ZooKeeper. If this clone's cluster exists already, it
# starts again with the present variables and keeps its data. See docs/containers.md.
#
#   scripts/up.sh            # prefers Docker, if its daemon answers
#   UP=java scripts/up.sh    # processes even where Docker is
#   UP=docker scripts/up.sh  # Docker or nothing
#   scripts/up.sh --check    # only says what is missing; "make up" asks that before it builds
#
# It installs no package and starts no daemon.
#
# Exit codes: 0 up; 1 a service failed, and all were stopped; 2 a bad variable;
# 3 neither Docker nor Java can be used; 4 a port or the project's name is in use.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=scripts/services/common.sh
. scripts/services/common.sh

check_port_numbers() {
  local name port seen=" "
  for name in $services; do
    port=$(port_of "$name")
    [[ $port =~ ^[1-9][0-9]{0,4}$ && $port -le 65535 ]] || fail 2 "$(port_variable "$name")=$port is not a port; give a number from 1 to 65535"
    [[ $seen != *" $port "* ]] || fail 2 "two services have port $port; give another in $(port_variable "$name")"
    seen+="$port "
  done
}

# Whatever has a port may be another cluster, which our brokers would join.
refuse_ports_in_use() {
  local name port busy=
  for name in $services; do
    port=$(port_of "$name")
    if (: <>"/dev/tcp/127.0.0.1/$port") 2>/dev/null; then
      say "port $port, for $name, is in use; stop what listens there, or give another port in $(port_variable "$name")"
      busy=yes
    fi
  done
  [ -z "$busy" ] || fail 4 "nothing was started"
}

# Prints why Docker cannot be used, if so.
docker_problem() {
  if ! has_docker; then
    echo "no Docker daemon answers"
  elif ! has_compose; then
    echo "Docker is there, Compose is not (Debian: apt-get install docker-compose)"
  fi
}

# Sets kind, and no_docker to the reason if Docker cannot be used. A cluster that runs keeps its kind.
choose_kind() {
  no_docker=
  if any_running processes; then
    [ "${UP:-}" != docker ] || fail 4 "this clone's cluster runs without Docker; end it first with: make down"
    kind=processes
  elif [ "${UP:-}" = java ]; then
    kind=processes
  else
    no_docker=$(docker_problem)
    [[ -z $no_docker || ${UP:-} != docker ]] || fail 3 "$no_docker"
    kind=${no_docker:+processes}
    kind=${kind:-containers}
  fi
}

containers_check() {
  local folder
  if folder=$(other_clone); then
    fail 4 "the Compose project $project was started from $folder; end it there, or give another name in COMPOSE_PROJECT_NAME"
  fi
}

containers_prepare() {
  ZOOKEEPER_IMAGE=${ZOOKEEPER_IMAGE:-$(scripts/images.sh)}
  # Go's cache on this machine makes that faster than the build stage.
  make image-binary >&2
  export ZOOKEEPER_IMAGE IMAGE_TARGET=prebuilt
}

containers_up() {
  local name
  if ! compose up --build --detach >&2; then
    # Compose says only that the controller is unhealthy.
    if containers_running zookeeper && ! containers_running controller; then containers_logs controller | tail -n 10 >&2; fi
    return 1
  fi
  for name in $services; do await "$name" || return; done
}

lacks() { # WHAT-IS-MISSING
  fail 3 "Apache ZooKeeper needs Docker, or Java with Maven, but ${no_docker:+$no_docker, and }$1.
The embedded ZooKeeper needs only Go:
  make demo
  make build && bin/zkcontroller dev --listen 2181 --port-base 19090 --admin 127.0.0.1:9097"
}

processes_check() {
  java -version >/dev/null 2>&1 || lacks "Java is missing"
  [ -e "$jars/$zookeeper_jars/.ok" ] || command -v mvn >/dev/null || lacks "Maven is missing"
  command -v ps >/dev/null || fail 3 "ps is missing (Debian: apt-get install procps)"
  [[ ${ZKC_LOG_LEVEL:-info} =~ ^(info|debug|trace)$ ]] ||
    fail 2 "ZKC_LOG_LEVEL=$ZKC_LOG_LEVEL would hide the addresses that this script reads from the logs; give info, debug or trace"
}

processes_prepare() {
  scripts/jars.sh "$jars" "$zookeeper_jars"
  configure
}

# shellcheck disable=SC2086 # a list of words
processes_up() { start $services; }

give_up() {
  stop_all
  fail 1 "the cluster did not start, and all its services are stopped. \"scripts/cluster.sh logs SERVICE\" prints a log, and \"make down\" deletes logs and data"
}

check_port_numbers
choose_kind
"${kind}_check"
[ "${1:-}" != --check ] || exit 0
[ -z "$no_docker" ] || say "$no_docker, so the services run as processes"
[[ $kind = containers || -x $bin ]] || fail 3 "bin/zkcontroller is missing (make build)"
stop_all
refuse_ports_in_use
"${kind}_prepare"
trap give_up INT TERM
"${kind}_up" || give_up
cat <<TEXT
up, as $kind, with protocol version ${PROTOCOL_VERSION:-2.6}
  ZooKeeper  127.0.0.1:$(port_of zookeeper)
  Brokers    127.0.0.1:$(port_of broker1),127.0.0.1:$(port_of broker2),127.0.0.1:$(port_of broker3)
  Dashboard  http://127.0.0.1:$(port_of dashboard)/
try:  scripts/cluster.sh status
      scripts/cluster.sh zkcli ls /brokers/ids
end:  make down
TEXT
