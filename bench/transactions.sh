#!/usr/bin/env bash
# Compares the throughput of transactions on three of Kafka 3.9.1's brokers and on three of
# ours, in turn and with the same client. bench/README.md has the variables.
#
#   bench/transactions.sh [kafka|disk|memory]...
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=bench/cluster.sh
source bench/cluster.sh

kinds=("$@")
[ $# -gt 0 ] || kinds=(kafka disk)
for round in $(seq "${ROUNDS:-3}"); do
  for kind in "${kinds[@]}"; do
    dir=$work/$kind-$round
    mkdir "$dir"
    case $kind in
      kafka) flags=(-warm "${WARM:-60s}") ;; # its compiler needs that long
      memory) flags=(-warm "${WARM:-2s}" -skip-read) ;;
      *) flags=(-warm "${WARM:-2s}") ;;
    esac
    start "$kind" "$dir"
    load "$dir" -transaction "${RECORDS:-100}" -producers "${PRODUCERS:-2}" -time "${TIME:-15s}" "${flags[@]}"
    stop
    echo "$kind $(cat "$dir/load.json")" >>"$work/results"
    rm -rf "$dir"
  done
done
python3 - "$work/results" <<'PYTHON'
import json, statistics, sys
rates, millis = {}, {}
for line in open(sys.argv[1]):
    kind, text = line.split(" ", 1)
    r = json.loads(text)
    rates.setdefault(kind, []).append(r["records_per_second"])
    t = r["latency_at_full_speed_ms"]
    millis.setdefault(kind, []).append(t["p50"])
    print("%-6s round %d: %8.0f records/s, a transaction takes p50 %.1f p99 %.1f ms" % (kind, len(rates[kind]), rates[kind][-1], t["p50"], t["p99"]))
first = next(iter(rates))
for kind, all in rates.items():
    print("%-6s median:  %8.0f records/s, %.2f times %s, a transaction takes p50 %.1f ms"
          % (kind, statistics.median(all), statistics.median(all) / statistics.median(rates[first]), first, statistics.median(millis[kind])))
PYTHON
