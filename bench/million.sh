#!/usr/bin/env bash
# Measures a failover, a broker's death and a rolling restart with 100 000 and with
# 1 000 000 partitions, and the largest messages:
#
#   bench/million.sh
#
# SCALE, ROUNDS, ZK_HEAP, PORT, OUT, FLAGS, JUDGE_FLAGS, ZKC_JARS: see bench/README.md.
# Exit codes: the judge's.
set -euo pipefail
cd "$(dirname "$0")/.."
go=${GO:-go}
jars=${ZKC_JARS:-$PWD/.cache/jars}
port=${PORT:-28000}
out=${OUT:-out/million.json}
bin=$PWD/.cache/bin

scripts/jars.sh "$jars" 3.9.1
mkdir -p "$bin" "$(dirname "$out")"
(cd conformance/ctlbench && "$go" build -o "$bin/ctlbench" .)
CGO_ENABLED=0 "$go" build -trimpath -gcflags=all=-dwarf=false -o bin/zkcontroller ./cmd/zkcontroller
work=$PWD/.cache/ctlbench-$port
[ ! -d /dev/shm ] || work=/dev/shm/zkcontroller-ctlbench-$port
trap 'rm -rf "$work"' EXIT
# The judge must know every leader, so none may move on a timer.
export ZKC_AUTO_LEADER_REBALANCE_ENABLE=false
# JUDGE_FLAGS are words on purpose.
# shellcheck disable=SC2086
"$bin/ctlbench" growth -dir "$work" -port "$port" -o "$out" -rounds "${ROUNDS:-3}" -scale "${SCALE:-1}" -timeout 15m \
  -zk-classpath "$jars/3.9.1/*" -zk-heap "${ZK_HEAP:-4g}" -zk-warm 200000 ${JUDGE_FLAGS:-} \
  -controller "$PWD/bin/zkcontroller run --broker-id {id} --zookeeper {zk} --listener PLAINTEXT://127.0.0.1:{port} --set delete.topic.enable=true ${FLAGS:-}"
