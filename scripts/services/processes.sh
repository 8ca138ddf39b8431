# shellcheck shell=bash disable=SC2154 # common.sh sets root and services
# The services as processes of this machine. common.sh describes the operations.

bin=$root/bin/zkcontroller
jars=${ZKC_JARS:-.cache/jars}
[[ $jars = /* ]] || jars=$root/$jars
zookeeper_jars=zk-3.9.5
# The processes' working directory: their configurations, process ids, logs and data.
state=$root/.cache/up${COMPOSE_PROJECT_NAME:+-$COMPOSE_PROJECT_NAME}
# A random word in the command line of each process. It tells ours from one that has the same id later.
mark=$(cat "$state/mark" 2>/dev/null || echo "$$-$RANDOM")

configuration() { echo "$1.$mark.properties"; }

# Writes each service's configuration, with the settings that docker-compose.yml gives it.
configure() {
  local name
  mkdir -p "$state"
  echo "$mark" >"$state/mark"
  port_of zookeeper >"$state/zookeeper.port"
  for name in $services; do settings "$name" >"$state/$(configuration "$name")"; done
}

settings() { # SERVICE
  if [ "$1" = zookeeper ]; then
    printf '%s\n' "dataDir=./zookeeper.$mark" "clientPort=$(port_of zookeeper)" clientPortAddress=127.0.0.1 tickTime=2000 \
      maxClientCnxns=0 admin.enableServer=false 4lw.commands.whitelist=srvr,ruok,mntr,conf
    return
  fi
  echo "zookeeper.connect=127.0.0.1:$(port_of zookeeper)"
  case $1 in
    dashboard) port_of dashboard >"$state/dashboard.port" && return ;;
    controller) printf '%s\n' broker.id=1000 "zkc.guard.lost.disks=${ZKC_GUARD_LOST_DISKS:-true}" ;;
    standby) printf '%s\n' broker.id=1001 "zkc.guard.lost.disks=${ZKC_GUARD_LOST_DISKS:-true}" ;;
    broker?)
      printf '%s\n' "broker.id=${1#broker}" "log.dirs=$1" controlled.shutdown.retry.backoff.ms=500 \
        ${ZKC_ISR_CHANGE_CHECK_MS:+"zkc.isr.change.check.ms=$ZKC_ISR_CHANGE_CHECK_MS"} \
        ${ZKC_ISR_CHANGE_LINGER_MS:+"zkc.isr.change.linger.ms=$ZKC_ISR_CHANGE_LINGER_MS"} \
        ${ZKC_ISR_CHANGE_MAX_DELAY_MS:+"zkc.isr.change.max.delay.ms=$ZKC_ISR_CHANGE_MAX_DELAY_MS"} \
        ${ZKC_REPLICA_LAG_TIME_MAX_MS:+"replica.lag.time.max.ms=$ZKC_REPLICA_LAG_TIME_MAX_MS"}
      ;;
  esac
  printf '%s\n' "listeners=PLAINTEXT://127.0.0.1:$(port_of "$1")" "inter.broker.protocol.version=${PROTOCOL_VERSION:-2.6}" \
    "zookeeper.session.timeout.ms=${ZKC_ZOOKEEPER_SESSION_TIMEOUT_MS:-6000}" "zkc.log.level=${ZKC_LOG_LEVEL:-info}" zkc.admin=127.0.0.1:0 \
    ${ZKC_AUTO_LEADER_REBALANCE_ENABLE:+"auto.leader.rebalance.enable=$ZKC_AUTO_LEADER_REBALANCE_ENABLE"}
}

# Variables override a configuration, and the user's may be meant for another cluster.
forget_variables() { unset KAFKA_OPTS "${!ZKC_@}"; }

pid_of() { cat "$state/$1.pid" 2>/dev/null; }

processes_running() {
  local pid
  pid=$(pid_of "$1") && [[ $(ps -ww -o args= -p "$pid" 2>/dev/null) = *" $(configuration "$1")"* ]]
}

processes_launch() (
  cd "$state" || exit
  forget_variables
  local file line
  file=$(configuration "$1")
  case $1 in
    zookeeper) line=(java -Xmx256m -XX:+UseSerialGC -cp "$jars/$zookeeper_jars/*" org.apache.zookeeper.server.ZooKeeperServerMain "$file") ;;
    controller | standby) line=("$bin" run --config "$file" --event-log events.jsonl) ;;
    broker?) line=("$bin" broker --config "$file" --profile 3.9 --event-log events.jsonl) ;;
    dashboard)
      line=("$bin" dashboard --config "$file" --zookeeper "127.0.0.1:$(cat zookeeper.port)" --listen "$(cat dashboard.port)" --event-log events.jsonl)
      ;;
  esac
  touch "$1.log"
  echo $(($(wc -l <"$1.log") + 1)) >"$1.first-line"
  set -m # a process group of its own, out of the reach of Ctrl-C
  nohup "${line[@]}" >>"$1.log" 2>&1 </dev/null &
  echo $! >"$1.pid"
  # Until the child has replaced this shell, its command line lacks the mark.
  while kill -0 $! 2>/dev/null && ! processes_running "$1"; do sleep 0.05; done
)

log_since_launch() { tail -n "+$(cat "$state/$1.first-line")" "$state/$1.log"; }

# Prints the address of a node's admin port, which the system picks.
admin_of() { log_since_launch "$1" | sed -n 's/.*msg="dashboard, metrics, probes and profiles" address="\([^"]*\)".*/\1/p' | grep .; }

# Prints what the server on ZooKeeper's port says about itself. One that is starting may never answer.
zookeeper_settings() (
  exec 3<>"/dev/tcp/127.0.0.1/$(cat "$state/zookeeper.port")" || exit
  printf conf >&3
  while read -r -t 2 setting <&3; do echo "$setting"; done
)

# An answer on the port proves nothing, since another program may have taken it after up.sh looked.
processes_ready() {
  case $1 in
    zookeeper) [[ $(zookeeper_settings) = *"/zookeeper.$mark/"* ]] ;;
    controller | standby) admin_of "$1" && processes_program status --health --timeout 5s ;;
    broker?) admin_of "$1" && registered "$1" ;;
    dashboard) [[ $(log_since_launch dashboard) = *"Dashboard http"* ]] ;;
  esac && processes_running "$1"
}

processes_end() {
  local signal=$1 deadline=$((SECONDS + 10))
  processes_running "$2" || return 0
  kill "-$signal" "$(pid_of "$2")" 2>/dev/null || true
  while processes_running "$2"; do
    if [ $SECONDS -ge $deadline ]; then kill -KILL "$(pid_of "$2")" 2>/dev/null || true; fi
    sleep 0.05
  done
  # A process loses its command line when its first thread ends, but its ports only with the last.
  deadline=$((SECONDS + 5))
  while [ $SECONDS -lt $deadline ] && [[ $(ps -L -o state= -p "$(pid_of "$2")" 2>/dev/null) = *[RSD]* ]]; do sleep 0.05; done
}

processes_logs() {
  [ -e "$state/$1.log" ] || { say "$1 was never started" && return 3; }
  tail -n +1 "${@:2}" "$state/$1.log"
}

processes_program() (
  require zookeeper || exit # another cluster may have its port
  forget_variables
  ZKC_ZOOKEEPER=127.0.0.1:$(cat "$state/zookeeper.port") exec "$bin" "$@"
)

processes_fault() { require "$1" && processes_program fault "${@:2}" --admin "$(admin_of "$1")"; }

processes_timeline() (
  forget_variables
  exec "$bin" timeline "$@" "$state/events.jsonl"
)

processes_zkcli() {
  require zookeeper && java -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=off -cp "$jars/$zookeeper_jars/*" \
    org.apache.zookeeper.ZooKeeperMain -server "127.0.0.1:$(cat "$state/zookeeper.port")" "$@"
}
