#!/usr/bin/env bash
# Measures this controller against Kafka 3.9.1's, the floor, both, or another build, with the performance judge:
#
#   bench/pair.sh [WORKLOAD[@SCALE]...]
#
# AGAINST, ENSEMBLE, IN_FLIGHT, SCALE, ROUNDS, REPEATS, PORT, OUT, FLAGS, JUDGE_FLAGS, TLS, ZKC_JARS: see bench/README.md.
# Exit codes: the judge's.
set -euo pipefail
cd "$(dirname "$0")/.."
go=${GO:-go}
jars=${ZKC_JARS:-$PWD/.cache/jars}
port=${PORT:-28000}
out=${OUT:-out/pair.json}
bin=$PWD/.cache/bin
in_flight=${IN_FLIGHT:-1000}
if [ "$in_flight" = default ]; then
  in_flight=0
elif [[ ! $in_flight =~ ^[1-9][0-9]{0,8}$ ]]; then
  echo "bench: IN_FLIGHT=$in_flight: use a positive number, or default for Kafka's own" >&2 && exit 2
fi
[ $# -gt 0 ] || [ -z "${TLS:-}" ] || set -- W1a
if [ $# -eq 0 ]; then
  set -- W1a W1b W2 W3 W4a W4b W5a W6a W7a W7b
  # A failover and a broker's failure with 100,000 partitions, unless the sizes are given.
  [ "${ENSEMBLE:-0}" = 0 ] || [ -n "${SCALE:-}" ] || set -- "$@" W1a@1 W3@1
fi

scripts/jars.sh "$jars" 3.9.1
mkdir -p "$bin" "$(dirname "$out")"
out=$(cd "$(dirname "$out")" && pwd)/$(basename "$out")
(cd conformance/ctlbench && "$go" build -o "$bin/ctlbench" .)
CGO_ENABLED=0 "$go" build -trimpath -gcflags=all=-dwarf=false -o bin/zkcontroller ./cmd/zkcontroller
work=$PWD/.cache/ctlbench-$port
setup=()
if [ "${ENSEMBLE:-0}" != 0 ]; then
  setup=(-ensemble -zk-keep -careful -quiet 200ms -timeout 10m)
elif [ -d /dev/shm ]; then
  work=/dev/shm/zkcontroller-ctlbench-$port
fi
trap 'rm -rf "$work"' EXIT
export CTLBENCH_ZK_CLASSPATH="$jars/3.9.1/*" CTLBENCH_KAFKA_CLASSPATH="$jars/3.9.1/*"
# The stand-in brokers cannot report whether they allow deletions.
ours="$PWD/bin/zkcontroller run --broker-id {id} --set delete.topic.enable=true ${FLAGS:-}"
plain="$ours --zookeeper {zk} --listener PLAINTEXT://127.0.0.1:{port}"
command=pair show=table
case ${AGAINST:-kafka} in
  kafka) sides=(-controller kafka -other "$plain") ;;
  floor) sides=(-controller "$plain" -label zkcontroller -other floor) ;;
  both) command=trio show=summary sides=(-controller "$plain" -label zkcontroller -repeats "${REPEATS:-3}") ;;
  *)
    if [ ! -f "$AGAINST" ] || [ ! -x "$AGAINST" ] || [[ $AGAINST != /* || $AGAINST == *[[:space:]]* ]]; then
      echo "bench: AGAINST=$AGAINST: use kafka, floor, both, or the absolute path of another zkcontroller, without blanks" >&2 && exit 2
    fi
    sides=(-controller "$plain" -label now -other "$AGAINST${plain#"$PWD/bin/zkcontroller"}" -other-label before)
    ;;
esac
if [ -n "${TLS:-}" ]; then
  mkdir -p "$work"
  bench/certificate.sh "$work" >"$work/tls.properties"
  case $TLS in
    brokers) zk='{zk}' ;;
    all)
      zk=127.0.0.1:$((port + 1))
      printf 'zookeeper.%s\n' ssl.client.enable=true "ssl.keystore.location=$work/key.pem" "ssl.truststore.location=$work/trust.pem" >>"$work/tls.properties"
      ;;
    *) echo "bench: TLS=$TLS: use brokers or all" >&2 && exit 2 ;;
  esac
  sides=(-tls "$work/key.pem" -label "tls-$TLS" -other "$plain" -other-label plaintext
    -controller "$ours --zookeeper $zk --listener SSL://127.0.0.1:{port} --config $work/tls.properties")
fi
# JUDGE_FLAGS are words on purpose.
# shellcheck disable=SC2086
"$bin/ctlbench" "$command" -dir "$work" -port "$port" -o "$out" -rounds "${ROUNDS:-3}" -scale "${SCALE:-0.1}" -zk-warm 200000 \
  -level -kafka-in-flight "$in_flight" "${setup[@]}" ${JUDGE_FLAGS:-} "${sides[@]}" "$@"
echo "bench: results are in $out; '$bin/ctlbench $show $out' shows them" >&2
