#!/usr/bin/env bash
# Runs the judges of conformance/ against bin/zkcontroller.
#
#   scripts/judges.sh short            # a few minutes: part of make test-real
#   scripts/judges.sh full             # all traces, all listed tests, both speed comparisons
#   scripts/judges.sh short lin kazoo  # these alone
#
# conformance/README.md lists the judges. Names joined by + run at the same time;
# "beside" stands for those that mostly wait and need no JVM.
#
# A judge that lacks Java, Maven or Python fails. If TEST_RESULTS names a file, each
# verdict is added to it for internal/tests/tally.
#
# Programs are built into .cache/bin, what judges download goes to .cache/zk and
# .cache/peersuite, logs are under .cache/judges. Ports from ZKC_JUDGE_PORT
# (27000) on. Exit code 1 if a judge found something.
# shellcheck disable=SC2317 # judges are called by name
set -uo pipefail
cd "$(dirname "$0")/.." || exit
form=${1:?short or full}
shift
judges=$PWD/conformance
go=${GO:-go}
bin=$PWD/.cache/bin
out=$PWD/.cache/judges
jars=${ZKC_JARS:-$PWD/.cache/jars}
ours=$PWD/bin/zkcontroller
zookeeper="$ours zookeeper" # a server command: it takes a zoo.cfg
port=${ZKC_JUDGE_PORT:-27000}
export ZK_CACHE=$PWD/.cache/zk PEER_CACHE=$PWD/.cache/peersuite
mkdir -p "$bin" "$out" "$ZK_CACHE"

build() {
  [ -n "${built:-}" ] || (cd "$judges" && $go build -o "$bin/" ./judge ./ctlbench ./zkdiff) || exit 1
  built=yes
}

verdict() { # NAME CODE LAST-LINES LOG
  echo "--- $1: $([ "$2" = 0 ] && echo ok || echo FAILED), $((SECONDS - began)) s, log $4"
  tail -n "$3" "$4" | sed 's/^/    /'
  printf '%s\tconformance\t%s\t%s\n' "$([ "$2" = 0 ] && echo pass || echo fail)" "$1" "$(tail -n 1 "$4")" >>"${TEST_RESULTS:-/dev/null}"
  return "$2"
}

# missing prints the first program that a judge needs and this machine lacks.
missing() { # JUDGE
  local need needs=()
  case $1 in
    traces | bench | perf | kafka) needs=(javac mvn) ;;
    peers | visible | zkpeers | histories) needs=(javac mvn python3) ;;
    gozk | kazoo | kafkapython) needs=(python3) ;;
    aiokafka) needs=(python3 git) ;;
    librdkafka) needs=(javac mvn python3 npm g++ make) ;;
    *) return ;;
  esac
  for need in "${needs[@]}"; do
    "$need" --version >/dev/null 2>&1 || { echo "$need" && return; }
  done
}

runjudge() { # JUDGE
  local need began=$SECONDS
  need=$(missing "$1")
  if [ -z "$need" ]; then
    build
    "$1"
  else
    echo "--- $1: FAILED, no $need; install it (see make deps)"
    return 1
  fi
}

# The traces that touch everything a controller does, in short form.
quick_traces="alter-expand-and-shrink broker-bounce-leader broker-last-in-isr-dies delete-replica-dead delete-top-level-error elect-znode failover-standby-takes-over
  isr-notification reassign-api-swap reassign-old-ibp reassign-znode-shrink shutdown-leader topic-create-by-api"

tracefiles() { # all, or those of the short form
  local name
  if [ "$form" = full ]; then
    echo "$judges"/judge/traces/*.json
  else
    for name in $quick_traces; do echo "$judges/judge/traces/$name.json"; done
  fi
}

check_traces() { # LOG-NAME PORT ZOOKEEPER-FLAG ZOOKEEPER
  local files
  mapfile -t files < <(tracefiles | tr ' ' '\n')
  "$bin/judge" check "$3" "$4" --expect-differ "$judges/judge/traces/better.txt" --controller "$ours run --config {config}" \
    --parallel 2 --port-base "$2" --work-dir "$out/$1-work" "${files[@]}" >"$out/$1.log" 2>&1
  verdict "judge check, ${#files[@]} traces, $1" $? 5 "$out/$1.log"
}

traces() {
  scripts/jars.sh "$jars" 3.9.1 || return
  check_traces traces-apache "$port" --zk-classpath "$jars/3.9.1/*"
}

zktraces() {
  check_traces traces-embedded $((port + 200)) --zk-command "$zookeeper --listen 127.0.0.1:{port} --data-dir {dir}"
}

# The short form tests only the tool, since "make test" replays these seeds.
histories() {
  python3 -B -m unittest discover -s "$judges/histories" >"$out/histories-tool.log" 2>&1
  verdict "tests of the tool for histories" $? 3 "$out/histories-tool.log" || return
  [ "$form" = full ] || return 0
  python3 -B "$judges/histories" --count 4 --port $((port + 2000)) --out "$out/histories" >"$out/histories.log" 2>&1
  verdict "generated histories" $? 1 "$out/histories.log"
}

cases() {
  $go run ./internal/tests/cases run testdata/cases >"$out/cases.log" 2>&1
  verdict "cases run" $? 1 "$out/cases.log"
}

# peersuite runs all listed tests of a suite, in short form those of short.txt.
peersuite() { # SUITE
  local list=() missing=$out/$1/missing.txt
  rm -f "$missing"
  [ "$form" = full ] || list=(-l "$judges/peersuite/short.txt")
  "$judges/peersuite/run" -s "$1" "${list[@]}" -o "$out/$1" >"$out/$1.log" 2>&1
  local code=$?
  if [ "$code" = 1 ] && [ -s "$missing" ] && ! grep -qvxFf "$judges/peersuite/racy.txt" "$missing"; then
    tail -n 3 "$out/$1.log"
    echo "second try of the tests that racy.txt names:"
    { echo "[$1]" && cat "$missing"; } >"$out/$1-again.txt"
    "$judges/peersuite/run" -s "$1" -l "$out/$1-again.txt" -o "$out/$1-again" >>"$out/$1.log" 2>&1
    code=$?
  fi
  verdict "peer suite $1${list:+, short}" "$code" 3 "$out/$1.log"
}

peers() {
  PEER_CONTROLLER="cmd:$ours run --zookeeper {zk} --broker-id {id} --inter-broker-protocol-version 2.4" peersuite controller-2.4.1
}

# Two of these tests act on a topic right after its deletion was answered, and need it to be still queued.
visible() {
  ZKC_DELETE_TOPIC_LINGER_MS=1000 PEER_CONTROLLER="cmd:$ours run --zookeeper {zk} --broker-id {id} --listener PLAINTEXT://127.0.0.1:{port}" \
    peersuite controller-3.9.1
}

zkpeers() {
  PEER_ZK="cmd:$zookeeper --listen 127.0.0.1:{port} --data-dir {dir}" peersuite zookeeper-3.9.1
}

ctlbench() { # pair|run ARGS...
  local how=$1 other
  shift
  local dir=$out/ctlbench # better on tmpfs, where there is one
  [ ! -d /dev/shm ] || dir=/dev/shm/zkcontroller-ctlbench-$port
  export CTLBENCH_ZK_CLASSPATH="$jars/3.9.1/*" CTLBENCH_KAFKA_CLASSPATH="$jars/3.9.1/*"
  other="$ours run --zookeeper {zk} --broker-id {id} --listener PLAINTEXT://127.0.0.1:{port} --set delete.topic.enable=true${flags:-}"
  if [ "$how" = pair ]; then
    "$bin/ctlbench" pair -dir "$dir" -port $((port + 1000)) -o "$out/pair.json" -controller kafka -other "$other" "$@" >"$out/bench.log" 2>&1
  else
    "$bin/ctlbench" run -dir "$dir" -port $((port + 1000)) -o "$out/run.json" -controller "$other" "$@" >"$out/bench.log" 2>&1
  fi
  verdict "ctlbench $how $*" $? 12 "$out/bench.log"
}

bench() {
  scripts/jars.sh "$jars" 3.9.1 || return
  if [ "$form" = short ]; then
    ctlbench run -scale 0.02 W1a W3 W4b W6a
    return
  fi
  local code=0
  ctlbench pair -rounds 1 -zk-warm 200000 -scale 0.1 W1a W1b W2 W3 W4a W4b W5a W6a W7a W7b || code=1
  flags=" --inter-broker-protocol-version 2.6" ctlbench pair -rounds 1 -zk-warm 200000 -scale 0.1 -profile B -ibp 2.6 W6a || code=1
  return "$code"
}

zkdiff() {
  ZKDIFF=$bin/zkdiff PORT=$((port + 400)) "$judges/zkdiff/suites/conversations.sh" "$ours" zookeeper >"$out/zkdiff.log" 2>&1
  local code=$?
  grep -A 12 '^FAIL' "$out/zkdiff.log" | head -60
  verdict "zkdiff check" "$code" 1 "$out/zkdiff.log"
}

gozk() {
  "$judges/zkdiff/suites/go-zookeeper.sh" "$ours" zookeeper >"$out/gozk.log" 2>&1
  local code=$?
  grep '^fail' "$out/gozk.log"
  verdict "go-zookeeper's own tests" "$code" 1 "$out/gozk.log"
}

# The short form gates commits, so it leaves out the tests that need more than one try.
kazoo() {
  RACY=$([ "$form" = short ] || echo 1) PORT=$((port + 450)) "$judges/zkdiff/suites/kazoo.sh" "$ours" zookeeper >"$out/kazoo.log" 2>&1
  local code=$?
  grep -E '^(FAILED|ERROR)' "$out/kazoo.log"
  verdict "kazoo's own tests" "$code" 1 "$out/kazoo.log"
}

kafka() {
  local class code=0
  for class in kafka.zookeeper.ZooKeeperClientTest kafka.zk.KafkaZkClientTest; do
    CLASSES=$class "$judges/zkdiff/suites/kafka.sh" "$ours" zookeeper >"$out/${class##*.}.log" 2>&1
    verdict "Kafka's ${class##*.}" $? 6 "$out/${class##*.}.log" || code=1
  done
  return "$code"
}

lin() {
  local rounds=10
  [ "$form" = short ] || rounds=100
  "$bin/zkdiff" lin -server-cmd "$zookeeper" -port $((port + 490)) -rounds "$rounds" -kills 1 >"$out/lin.log" 2>&1
  verdict "zkdiff lin, $rounds histories" $? 1 "$out/lin.log"
}

# perf compares speed with Apache 3.9.5: without fsync, then with it on both sides.
perf() {
  local code=0 how
  for how in no yes; do
    FORCESYNC=$how PORT=$((port + 480)) OUT="$out/perf-forcesync-$how.txt" bench/zookeeper.sh >"$out/perf-$how.log" 2>&1 || code=1
    verdict "zkdiff perf, forceSync=$how" "$code" 16 "$out/perf-$how.log"
  done
  return "$code"
}

# together runs judges at the same time and prints their verdicts when all have finished.
together() { # JUDGE[+JUDGE...]
  local name names pid pids=() code=0
  IFS=+ read -ra names <<<"$1"
  if [ ${#names[@]} = 1 ]; then # in the foreground, where Ctrl-C reaches it
    runjudge "$1"
    return
  fi
  build
  for name in "${names[@]}"; do
    runjudge "$name" >"$out/$name.verdict" 2>&1 &
    pids+=($!)
  done
  for pid in "${pids[@]}"; do wait "$pid" || code=1; done
  for name in "${names[@]}"; do cat "$out/$name.verdict"; done
  return "$code"
}

beside() { together gozk+kazoo+lin+zkdiff+isr; }

# In full form, isr plays on the real clock and needs an idle machine.
isr() {
  OUT=$out/isr ISR_PORT=$((port + 600)) ISR_SLACK=${ISR_SLACK:-2000} "$judges/isrtrace/run.sh" "$form" >"$out/isr.log" 2>&1
  local code=$?
  grep -v '^ok ' "$out/isr.log" | head -60
  verdict "isrtrace, $form" "$code" 1 "$out/isr.log"
}

clients() { # SUITE
  "$judges/peersuite/clients-check.sh" "$1" "$ours" "$out/$1.txt" >"$out/$1.log" 2>&1
  verdict "$1's own suite" $? 1 "$out/$1.log"
}

kgo() { clients kgo; }
kafkapython() { clients kafka-python; }
sarama() { clients sarama; }
librdkafka() { clients librdkafka; }
aiokafka() { clients aiokafka; }

main() {
  local name failed=()
  if [ $# = 0 ]; then
    case $form in
      short) set -- cases histories traces+zktraces peers bench zkpeers kgo beside ;;
      full) set -- cases traces+zktraces+gozk+kazoo+zkdiff histories isr lin peers visible zkpeers kafka kgo kafkapython bench perf ;;
    esac
  fi
  for name in $(tr + ' ' <<<"$*"); do
    case $name in
      traces | cases | peers | visible | bench | zkdiff | zktraces | zkpeers | gozk | kazoo | kafka | lin | perf | beside | isr | kgo | kafkapython) ;;
      histories | sarama | librdkafka | aiokafka) ;;
      *)
        echo "judges: no judge is called $name; conformance/README.md lists them" >&2
        exit 2
        ;;
    esac
  done
  for name in "$@"; do
    together "$name" || failed+=("$name")
  done
  if [ ${#failed[@]} -gt 0 ]; then
    printf 'judges: FAILED: %s\n' "${failed[@]}"
    exit 1
  fi
  echo "judges: none failed, $SECONDS s"
}

case $form in
  short | full) main "$@" ;;
  *)
    echo "usage: $0 short|full [JUDGE...]" >&2
    exit 2
    ;;
esac
exit
