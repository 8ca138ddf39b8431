# shellcheck shell=bash disable=SC2154 # common.sh sets root and services
# The services as containers of Compose. common.sh describes the operations.

# Compose derives the same name from the folder.
project=${COMPOSE_PROJECT_NAME:-$(basename "$root" | tr '[:upper:]' '[:lower:]' | tr -cd 'a-z0-9_-' | sed 's/^[_-]*//')}

has_docker() { docker info >/dev/null 2>&1; }
has_compose() { docker compose version >/dev/null 2>&1 || command -v docker-compose >/dev/null; }

compose() ( # Compose v2, or else docker-compose 1.29
  cd "$root" || exit
  if docker compose version >/dev/null 2>&1; then docker compose -p "$project" "$@"; else docker-compose -p "$project" "$@"; fi
)

# Prints the folders from which the project's containers were started.
project_folders() {
  docker ps --all --filter "label=com.docker.compose.project=$project" \
    --format '{{.Label "com.docker.compose.project.working_dir"}}' 2>/dev/null | sort -u
}

# Compose knows a project only by its name, which a clone in another place may share. This prints
# the folder of such a clone, or fails.
other_clone() {
  local folder
  while read -r folder; do
    if [[ -n $folder && ! $folder -ef $root ]]; then
      echo "$folder"
      return
    fi
  done <<<"$(project_folders)"
  return 1
}

containers_exist() { [ -n "$(project_folders)" ] && ! other_clone >/dev/null; }

container_of() { # SERVICE [--all]
  docker ps --quiet "${@:2}" --filter "label=com.docker.compose.project=$project" \
    --filter "label=com.docker.compose.service=$1" --filter label=com.docker.compose.oneoff=False
}

containers_running() { [ -n "$(container_of "$1")" ]; }
containers_launch() { docker start "$(container_of "$1" --all)" >/dev/null; }
containers_logs() { docker logs "${@:2}" "$(container_of "$1" --all)" 2>&1; }

containers_ready() {
  local id
  id=$(container_of "$1")
  case $1 in
    dashboard) [ -n "$id" ] ;;
    broker?) containers_fault "$1" status "${1#broker}" && registered "$1" ;;
    controller | standby) is_healthy "$id" || needs_a_broker "$1" ;;
    *) is_healthy "$id" ;;
  esac
}

is_healthy() { [ "$(docker inspect --format '{{.State.Health.Status}}' "$1")" = healthy ]; }

# An active controller may be unhealthy until a broker answers it, and the brokers are started later.
needs_a_broker() { # CONTROLLER-SERVICE
  [[ $(inside "$1" /zkcontroller status --health --admin 127.0.0.1:9097 --timeout 5s </dev/null 2>&1) = *"this controller is active, but "* ]]
}

containers_end() {
  local id
  id=$(container_of "$2")
  [ -n "$id" ] || return 0
  if [ "$1" = KILL ]; then docker kill "$id"; else docker stop "$id"; fi >/dev/null
}

inside() { # SERVICE COMMAND...
  local id flags=-i
  id=$(container_of "$1")
  [ -n "$id" ] || not_running "$1" || return
  if [[ -t 0 && -t 1 ]]; then flags=-it; fi
  docker exec $flags "$id" "${@:2}"
}

# Prints a list of addresses, with the ports that are published on this machine replaced by the
# addresses that the containers have for each other.
inner_addresses() { # HOST:PORT[,HOST:PORT...][/CHROOT]
  local list=,$1, name port inner host
  for name in zookeeper controller standby broker1 broker2 broker3; do
    port=$(docker inspect --format '{{range .HostConfig.PortBindings}}{{(index . 0).HostPort}}{{end}}' "$(container_of $name --all)" 2>/dev/null) || continue
    if [ $name = zookeeper ]; then inner=$name:2181; else inner=$name:9092; fi
    for host in 127.0.0.1 localhost; do
      list=${list//,$host:$port,/,$inner,}
      [[ $list != *",$host:$port/"* ]] || list=${list%%",$host:$port/"*},$inner/${list#*",$host:$port/"}
    done
  done
  list=${list#,}
  printf '%s\n' "${list%,}"
}

containers_program() {
  local name word previous='' words=()
  for word in "$@"; do
    if [[ $previous =~ ^--(bootstrap-server|zookeeper)$ ]]; then
      word=$(inner_addresses "$word")
    elif [[ $word =~ ^--(bootstrap-server|zookeeper)= ]]; then
      word=${word%%=*}=$(inner_addresses "${word#*=}")
    fi
    words+=("$word")
    previous=$word
  done
  for name in dashboard standby controller broker1 broker2 broker3; do
    if containers_running $name; then
      inside $name /zkcontroller "${words[@]}"
      return
    fi
  done
  say "the cluster is stopped; start it with: cluster start"
  return 3
}

containers_fault() { inside "$1" /zkcontroller fault "${@:2}" </dev/null; }
containers_timeline() { containers_program timeline "$@" /events/events.jsonl; }
containers_zkcli() { inside zookeeper zkCli.sh "$@"; }
