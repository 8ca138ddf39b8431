#!/usr/bin/env bash
# The whole test run, CI's too. Steps that mostly wait are paired with steps that
# only compute, which run in the background at a low priority.
# REQUIRE_REAL=docker,java,kafka,python,browser makes a test that would skip for want
# of one of these fail. The last lines say what ran and what did not.
# shellcheck disable=SC2317 # functions are called by name, through step
set -uo pipefail
cd "$(dirname "$0")/.." || exit
go=${GO:-go}
# The flags of make build, so that all steps without the race detector share compiled packages.
export CGO_ENABLED=0 GOFLAGS="${GOFLAGS:-$($go env GOFLAGS)} -trimpath"
out=$PWD/.cache/test
mkdir -p "$out"
rm -f "$out"/*.log "$out"/screenshots/*.png
touch "$out/began"
failed=()
began=$SECONDS

step() { # NAME COMMAND...: run it, tell how long it took, go on if it fails
  local name=$1 t=$SECONDS
  shift
  echo "=== $name"
  if "$@"; then echo "--- $name: ok, $((SECONDS - t)) s"; else
    echo "--- $name: FAILED, $((SECONDS - t)) s"
    failed+=("$name")
  fi
}

# gotest LOG ARGS...: go test -v into a log; print its closing lines and every failure.
gotest() {
  local log=$out/$1
  shift
  $go test -v "$@" >"$log" 2>&1
  local code=$?
  grep -E '^(ok|FAIL|panic:|# )|no test files' "$log" | grep -v 'no test files'
  if [ "$code" != 0 ]; then
    awk '/^=== RUN|^=== (PAUSE|CONT|NAME)|^ok|^PASS/ {buf=""} {buf=buf $0 "\n"} /^ *--- FAIL|^panic:|^WARNING: DATA RACE|\[build failed\]|^#/ {printf "%s", buf; buf=""}' "$log" | tail -150
    echo "the whole log: $log"
  fi
  return "$code"
}

# judges runs judges in short form, and keeps their verdicts for the count.
judges() {
  scripts/judges.sh short "$@" | tee "$out/judges.log"
}

# inmodule runs the tests of a nested module.
inmodule() ( # DIR LOG ARGS...
  cd "$1" && gotest "${@:2}" ./...
)

# raced runs a command with cgo, which the race detector needs, and without its pause of a second at every exit.
raced() { CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 "$@"; }

# leftovers fails if a test that starts its own binary left testscript's copy of it behind.
leftovers() {
  ! find "${TMPDIR:-/tmp}" -maxdepth 1 -name 'testscript-main*' -newer "$out/began" | grep .
}

realparts() {
  local vars
  vars=$(scripts/real-parts.sh docker java kafka python browser lint)
  local code=$?
  eval "$vars"
  return "$code"
}

# healthy waits until status succeeds. A topic created in ZooKeeper gets its leaders a moment later.
healthy() { # ZOOKEEPER
  local deadline=$((SECONDS + 60))
  until bin/zkcontroller status --zookeeper "$1"; do
    [ "$SECONDS" -lt "$deadline" ] || return 1
    sleep 1
  done
}

# composed starts docker-compose.yml once, on ports of its own, creates a topic
# and takes it all down again. Without Docker it does the same with processes.
composed() {
  export ZKC_PORT_ZOOKEEPER=28181 ZKC_PORT_CONTROLLER=28190 ZKC_PORT_BROKER1=28191 ZKC_PORT_BROKER2=28192 ZKC_PORT_BROKER3=28193
  local code=0
  if ! docker info >/dev/null 2>&1 && ! java -version >/dev/null 2>&1; then
    echo "--- make up: skipped, no docker and no java" | tee "$out/compose.log"
    return
  fi
  scripts/up.sh 2>"$out/compose.log" &&
    bin/zkcontroller topics create --yes --zookeeper 127.0.0.1:28181 --topic orders --partitions 3 --replication-factor 3 &&
    healthy 127.0.0.1:28181 || code=1
  [ "$code" = 0 ] || tail -20 "$out/compose.log"
  scripts/down.sh 2>>"$out/compose.log" || code=1
  return "$code"
}

# onapache runs on Apache ZooKeeper what asks the most of a ZooKeeper; without
# TEST_ZOOKEEPER it is on the embedded one. What needs one only for brokers of
# Kafka is not played twice.
onapache() {
  local code=0
  TEST_ZOOKEEPER=apache gotest apache.log -count=1 -timeout 10m ./zkstore ./brokers ./cmd/zkcontroller || code=1
  TEST_ZOOKEEPER=apache gotest apache-real.log -count=1 -timeout 10m -run 'RealProcesses|Candidates|Leav|SessionsExpire/behind' \
    ./internal/tests/failover ./internal/tests/system/kafka || code=1
  return "$code"
}

# background starts a command or function in a process group of its own. It stays in
# this session, since Linux compares priorities only within one.
declare -A groups
background() { # NAME NICENESS COMMAND...
  set -m
  (
    renice -n "$2" -p "$BASHPID" >/dev/null 2>&1
    "${@:3}"
  ) </dev/null >"$out/$1.log" 2>&1 &
  groups[$1]=$!
  set +m
  trap 'kill -- "${groups[@]/#/-}" 2>/dev/null' EXIT
}

# collect waits for a background command and prints its output.
collect() { # NAME
  wait "${groups[$1]}"
  local code=$?
  unset "groups[$1]"
  cat "$out/$1.log"
  return "$code"
}

# All in one function: the shell has read it before anything runs.
main() {
  cat <<TEXT
This takes about 40 minutes on two cores; "make quick" is the short form. It fetches
Kafka, ZooKeeper and client libraries into .cache/. As root on Debian it also installs
what is missing of Java, Maven, Python, ZooKeeper, kcat, shellcheck, Node.js, Chromium and
Docker, and starts Docker's daemon, which goes on running. Elsewhere, tests that lack one of
these are skipped.
TEXT
  step "real parts" realparts
  step build make -s build
  background beside 0 scripts/judges.sh short beside
  mapfile -t packages < <($go list ./... | grep -vE '/internal/(realtests|crash)(/|$)')
  step "tests, race detector on" raced gotest race.log -race -vet=off -count=1 -timeout 15m "${packages[@]}"
  step "judges that ran beside them" collect beside
  background lint 19 scripts/lint.sh
  # Its simulations have one goroutine and its processes are not built for the detector, which costs them minutes.
  local simulated='^Test(EveryWrite|Shuffled|TwoDeaths)$'
  step "crash points" gotest crash.log -vet=off -count=1 -timeout 15m -skip "$simulated" ./internal/tests/failover
  background simulated 19 gotest crash-simulated.log -vet=off -count=1 -timeout 60m -run "$simulated" ./internal/tests/failover
  step "tests on Apache ZooKeeper" onapache
  background fuzz-build 19 scripts/fuzz.sh build
  step "process tests" gotest real.log -vet=off -count=1 -timeout 20m ./internal/tests/system/kafka
  step "migration to KRaft" gotest migration.log -vet=off -count=1 -timeout 20m ./internal/tests/system/kraft
  step "secured clusters" gotest locked.log -vet=off -count=1 -timeout 15m -p 1 ./internal/tests/system/secured...
  step "container tests" inmodule internal/tests/system/docker containers.log -vet=off -count=1 -timeout 10m
  step compose composed
  # Not beside Kafka: as root, Chromium raises its own priority. It shares the cores only with what computes.
  step "dashboard in a browser" inmodule internal/tests/system/browser browser.log -vet=off -count=1 -parallel 4 -timeout 15m
  step "simulated crash points" collect simulated
  step lint collect lint
  step "fuzz targets built" collect fuzz-build
  step "tests of the judges" raced inmodule conformance conformance.log -race -vet=off -count=1
  background fuzz 5 scripts/fuzz.sh
  step "judges, short form" judges cases traces+zktraces peers bench zkpeers kgo
  step fuzz collect fuzz
  step "nothing left behind" leftovers

  echo "=== real servers that ran"
  grep -hoE 'real: .*' "$out"/*.log | sed -E 's/ (on|at) 127.*//; s/ broker [0-9]+//' | sort | uniq -c
  echo "=== $((SECONDS - began)) s"
  [ ${#failed[@]} = 0 ] || printf 'FAILED: %s\n' "${failed[@]}"
  awk -v need="${REQUIRE_REAL:-}" -v steps=${#failed[@]} -f scripts/summary.awk "$out"/*.log
}

main
exit
