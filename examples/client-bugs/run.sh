#!/usr/bin/env bash
# Runs each test with the client that has the bug and with the one that has the fix. See README.md.
#   run.sh [PATTERN]   only the bugs whose name or client matches this regular expression
# Exit codes: 0 every bug showed; 1 one did not, or its client could not be installed; 2 usage.
set -uo pipefail
here=$(cd "$(dirname "$0")" && pwd)
root=${here%/*/*}
cache=$root/.cache/client-bugs
go=${GO:-go}
export PATH=$root/bin:$PATH PYTHONDONTWRITEBYTECODE=1

# The last column is a regular expression for the bug's symptom. Any other failure of the old client proves nothing.
bugs='
two_leader_changes   confluent-kafka     2.2.0  2.3.0  logged [0-9]{2,} times: Broker: Leader epoch is older
old_protocol_version confluent-kafka     2.5.0  2.6.0  logged [0-9]{2,} times: Broker: Unknown topic id
old_brokers          confluent-kafka     2.6.0  2.6.1  logged .* Broker transport failure; it sent Fetch v12
seek_on_follower     confluent-kafka     2.6.0  2.6.1  logged [0-9]{2,} times: Broker: Not leader for partition
RecreatedTopic       kafka-clients       3.0.0  3.0.1  TimeoutException: Topic orders not present in metadata
rolling_restart      @platformatic/kafka 1.33.2 2.2.3  commit after the restart of .*not the correct coordinator
new_address          kafkajs             1.10.0 1.11.0 send after the move: .*ECONNREFUSED the old address
NewController        sarama              1.25.0 1.26.1 under the new controller: .*not the correct controller
IdempotentOutage     sarama              1.26.1 1.27.0 after the outage: .*out of order sequence number
CompactedBatch       kafka-go            0.4.25 0.4.28 read after the offsets .0 1.: context deadline exceeded
'

# old_python prints the interpreter for confluent-kafka, whose oldest release here has no wheel for a later one.
# It tries each one on the PATH, since pyenv's shim fails unless that version is selected.
old_python() {
  local candidate
  while read -r candidate; do
    "$candidate" -c 'import sys; print(sys.executable)' 2>/dev/null && return
  done < <(type -aP python3.11)
  return 1
}

# install CLIENT VERSION fills the current folder.
install() {
  case $1 in
  confluent-kafka)
    python3 -m pip --python "$python" install -q --disable-pip-version-check --only-binary :all: --target . \
      "$1==$2" "$(grep '^pytest==' "$root/wrappers/python/constraints.txt")"
    ;;
  kafka-clients)
    mvn -q -B -f "$here/java/pom.xml" -Dkafka.version="$2" -DoutputDirectory="$PWD" \
      org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies
    ;;
  sarama) cp "$here"/go/go.{mod,sum} . && $go get "github.com/Shopify/sarama@v$2" ;;
  kafka-go) cp "$here"/go/go.{mod,sum} . && $go get "github.com/segmentio/kafka-go@v$2" ;;
  *) npm install --prefix . --no-audit --no-fund --ignore-scripts "$1@$2" ;;
  esac
}

# run_test CLIENT NAME runs a test with the client in the current folder. The wrappers come from the checkout.
run_test() {
  local program
  case $1 in
  confluent-kafka)
    cp -R "$root/wrappers/python/src/zkcontroller" . && ln -sfn "$root/bin" zkcontroller/bin &&
      PYTHONPATH=$PWD PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 "$python" -m pytest -p zkcontroller.pytest_plugin -p no:cacheprovider \
        --tb=short "$here/confluent-kafka/test_$2.py"
    ;;
  kafka-clients)
    program=classes/zkcontroller-$($go env GOHOSTOS)-$($go env GOHOSTARCH)
    rm -rf classes && mkdir -p "$program" && cp "$root/bin/zkcontroller" "$program" &&
      javac -cp './*' -sourcepath "$root/wrappers/java/src/main/java" -d classes "$here/java/$2Test.java" &&
      java -cp 'classes:./*' org.junit.platform.console.ConsoleLauncher execute --disable-ansi-colors --fail-if-no-tests -c "$2Test"
    ;;
  sarama | kafka-go) rm -f ./*.go && cp "$here"/go/{fixture_test,"$1"_*}.go . && $go test -mod=mod -count=1 -timeout 2m -v -run "^Test$2\$" ;;
  *) cp "$here"/node/*.mjs . && node --test --test-force-exit --test-timeout 120000 "$2.mjs" ;;
  esac
}

# outcome NAME CLIENT VERSION SYMPTOM prints what the test does with that version, and keeps its output.
outcome() (
  dir=$cache/${2//[@\/]/}-$3 log=$cache/$1-$3.log
  if [ ! -e "$dir/.complete" ]; then
    if ! { rm -rf "$dir" && mkdir "$dir" && cd "$dir" && install "$2" "$3" && touch .complete; } >"$log" 2>&1; then
      echo "cannot be installed"
      exit
    fi
  fi
  if cd "$dir" && run_test "$2" "$1" >"$log" 2>&1; then
    echo passes
  elif grep -Eq "$4" "$log"; then
    echo "has the bug"
  else
    echo "fails for another reason"
  fi
)

if [ ! -x "$root/bin/zkcontroller" ]; then
  echo 'client-bugs: bin/zkcontroller is missing; run "make client-bugs", which builds it' >&2
  exit 2
fi
mkdir -p "$cache" || exit
tried=0 shown=0
while read -r name client old fixed symptom; do
  [[ -n $name && ($name =~ ${1:-.} || $client =~ ${1:-.}) ]] || continue
  if [ "$client" = confluent-kafka ] && ! python=$(old_python); then
    tried=$((tried + 1))
    printf 'FAIL %-20s %s needs python3.11 on the PATH\n' "$name" "$client"
    continue
  fi
  before=$(outcome "$name" "$client" "$old" "$symptom" </dev/null)
  after=$(outcome "$name" "$client" "$fixed" "$symptom" </dev/null)
  tried=$((tried + 1)) verdict=FAIL
  if [ "$before, $after" = "has the bug, passes" ]; then
    shown=$((shown + 1)) verdict=ok
  fi
  printf '%-4s %-20s %s %s %s, %s %s\n' $verdict "$name" "$client" "$old" "$before" "$fixed" "$after"
done <<<"$bugs"
if [ $tried = 0 ]; then
  echo "client-bugs: no bug or client matches '${1:-}'; the bugs are:$(awk 'NF {printf " %s", $1}' <<<"$bugs")" >&2
  exit 2
fi
echo "client-bugs: $shown of $tried showed; each test's output is in .cache/client-bugs/NAME-VERSION.log"
[ $shown = $tried ]
