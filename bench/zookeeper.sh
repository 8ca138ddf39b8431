#!/usr/bin/env bash
# Measures the embedded ZooKeeper beside Apache ZooKeeper, in one run, with the
# judge zkdiff: rates, latencies, memory, start.
#
#   bench/zookeeper.sh                # neither waits for the disk (forceSync=no)
#   FORCESYNC=yes bench/zookeeper.sh  # both do
#   MEM=1000000 AGAINST= TIME=200ms ROUNDS=1 bench/zookeeper.sh   # ours alone, memory of a million znodes
#
# FORCESYNC, AGAINST, WARM_ROUNDS, ROUNDS, TIME, MEM, PORT, OUT: see bench/README.md.
# Exit codes: the judge's.
set -euo pipefail
cd "$(dirname "$0")/.."
go=${GO:-go}
sync=${FORCESYNC:-no}
against=${AGAINST-3.9.5}
out=${OUT:-out/zookeeper-forcesync-$sync.txt}
bin=$PWD/.cache/bin
mkdir -p "$bin" "$(dirname "$out")"
(cd conformance/zkdiff && "$go" build -o "$bin/zkdiff" .)
CGO_ENABLED=0 "$go" build -trimpath -gcflags=all=-dwarf=false -o bin/zkcontroller ./cmd/zkcontroller
# Both are told of forceSync in their own way; Apache's JVM may compile as well as it can.
export ZK_CACHE=$PWD/.cache/zk ZK_FORCESYNC=$sync SERVER_JVMFLAGS=-Dzookeeper.forceSync=$sync ZK_JIT=-XX:+TieredCompilation
# A heap that starts small is collected far more often.
export ZK_HEAP=${ZK_HEAP:-2g}
export ZK_XMS=${ZK_XMS:-$ZK_HEAP}
targets=(-target "ours=$PWD/bin/zkcontroller zookeeper")
[ -z "$against" ] || targets=(-target "apache=$PWD/conformance/zkdiff/suites/apache.sh $against" "${targets[@]}")
"$bin/zkdiff" perf "${targets[@]}" -port "${PORT:-28480}" -warm "${WARM_ROUNDS:-2}" -rounds "${ROUNDS:-3}" -time "${TIME:-1500ms}" -mem "${MEM:-100000}" | tee "$out"
