#!/usr/bin/env bash
# Compares plain produce and fetch of bin/zkcontroller with those of an earlier commit, on
# three brokers, in alternating order. bench/README.md has the variables.
#
#   bench/against.sh COMMIT [disk|memory]
set -euo pipefail
cd "$(dirname "$0")/.."
commit=${1:?usage: $0 COMMIT [disk|memory]} kind=${2:-disk}
: "${ZOOKEEPER:=ours}" "${SETTLE:=1}"
# shellcheck source=bench/cluster.sh
source bench/cluster.sh

declare -A binaries=([now]=$ours [before]=$work/before)
mkdir "$work/source"
git archive "$commit" | tar -x -C "$work/source"
CGO_ENABLED=0 ${GO:-go} build -C "$work/source" -trimpath -gcflags=all=-dwarf=false -o "${binaries[before]}" ./cmd/zkcontroller

for round in $(seq "${ROUNDS:-8}"); do
  order=(before now)
  ((round % 2)) || order=(now before)
  for side in "${order[@]}"; do
    dir=$work/$side-$round ours=${binaries[$side]}
    mkdir "$dir"
    start "$kind" "$dir"
    load "$dir" -time "${TIME:-4s}" -warm "${WARM:-1s}" -rate 0
    echo "$side $(cat "$dir/load.json")" >>"$work/results"
    stop
    rm -rf "$dir"
  done
done
python3 - "$work/results" <<'PYTHON'
import json, statistics, sys
runs = [(side, json.loads(text)) for side, text in (line.split(" ", 1) for line in open(sys.argv[1]))]
for name, key in ("produce", "mb_per_second"), ("fetch", "read_mb_per_second"):
    before, now = (statistics.quantiles([r[key] for s, r in runs if s == side]) for side in ("before", "now"))
    print("%-7s MB/s: before %.0f (quartiles %.0f, %.0f), now %.0f (%.0f, %.0f), now / before %.3f"
          % (name, before[1], before[0], before[2], now[1], now[0], now[2], now[1] / before[1]))
PYTHON
