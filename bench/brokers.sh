#!/usr/bin/env bash
# Compares three of our brokers with three of Kafka 3.9.1's under the same load,
# one after the other on the same machine: each broker a process, records of 1 KiB
# (SIZE), acks=all, 3 replicas, min.insync.replicas=2.
#
#   bench/brokers.sh                       # kafka, ours on disk, ours in memory
#   ROUNDS=5 TIME=20s bench/brokers.sh kafka disk
#   bench/brokers.sh disk disk+tls         # without and with mutual TLS, and the ratio
#   bench/brokers.sh kafka disk floor      # then only write what disk has written
#
# Both have Apache ZooKeeper 3.9.5 or, with ZOOKEEPER=ours, ours. Kafka has the
# JVM flags of its own scripts and a heap of HEAP (1g). DIR (a temporary folder)
# has the data, PORT (32100) and the next ten are used. For each cluster: what
# bench/load printed, the memory of the three brokers, highest of their life, and
# in the end with each page that they share counted once. Then the medians.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=bench/cluster.sh
source bench/cluster.sh

cluster() { # KIND ROUND
  local dir=$work/$1-$2 id memory=0 share=0 warm=5s cpu flags=(-compression "${COMPRESSION:-none}")
  [[ $1 != kafka* ]] || warm=60s # for its compiler
  mkdir -p "$dir"
  if [[ $1 == *+tls ]]; then
    bench/certificate.sh "$dir" >"$dir/tls.properties"
    flags+=(-tls "$dir/key.pem")
  fi
  start "$1" "$dir"
  load "$dir" "${flags[@]}" -topic warm -warm "${WARM:-$warm}" -time 1s -rate 0
  sync # or the longer warm-up would leave more to write back during the measurement
  cpu=$(ticks)
  load "$dir" "${flags[@]}" -warm 1s -time "${TIME:-15s}" -rate "${RATE:-2000}"
  for id in 1 2 3; do
    memory=$((memory + $(awk '/VmHWM/ {print $2}' "/proc/${pids[id]}/status")))
    share=$((share + $(awk '/^Pss:/ {print $2}' "/proc/${pids[id]}/smaps_rollup")))
  done
  cpu=$(($(ticks) - cpu))
  stop
  python3 - "$1" "$2" "$((memory / 1024))" "$((share / 1024))" "$((cpu / 100))" "$dir/load.json" <<'PYTHON'
import json, sys
kind, n, memory, share, cpu, file = sys.argv[1:]
r = json.load(open(file))
f, p = r["latency_at_full_speed_ms"], r["latency_at_rate_ms"]
print("%-10s round %s: %8.0f records/s %6.1f MB/s, p50 %.1f p99 %.1f ms | at %.0f/s p50 %.2f p99 %.2f p99.9 %.1f ms | read %.0f MB/s | %s MB at most, %s in the end with what they share counted once, %s CPU s"
      % (kind, n, r["records_per_second"], r["mb_per_second"], f["p50"], f["p99"], r["rate_per_second"], p["p50"], p["p99"], p["p999"], r["read_mb_per_second"], memory, share, cpu))
PYTHON
  echo "$1 $((memory / 1024)) $(cat "$dir/load.json")" >>"$work/results"
  mv "$dir/load.json" "$dir.json"
  rm -rf "$dir"
}

ratio() { # KIND ROUND
  python3 - "$1" "$2" "$work/$1+tls-$2.json" "$work/$1-$2.json" <<'PYTHON'
import json, sys
kind, n = sys.argv[1:3]
tls, plain = (json.load(open(f)) for f in sys.argv[3:])
write, read = (tls[k] / plain[k] if plain[k] else float("nan") for k in ("mb_per_second", "read_mb_per_second"))
print("%-10s round %s: TLS / plaintext throughput: write %.2f, read %.2f" % (kind, n, write, read))
PYTHON
}

floor() { # ROUND
  [ -f "$work/disk-$1.json" ] || { echo "floor must come after disk" >&2 && return 1; }
  python3 - "$1" "$work" <<'PYTHON'
import json, os, sys, tempfile, time
from concurrent.futures import ThreadPoolExecutor
n, work = sys.argv[1:]
r = json.load(open("%s/disk-%s.json" % (work, n)))
records, block = r["records"], os.urandom(256 << 10)
size = records * r["mb_per_second"] * 1e6 / r["records_per_second"]
def replica(file):
    for _ in range(int(size / len(block))):
        file.write(block)
files = [tempfile.TemporaryFile(dir=work, buffering=0) for _ in range(3)]
began, cpu = time.time(), time.process_time()
with ThreadPoolExecutor(3) as pool:
    list(pool.map(replica, files))
wall, cpu = time.time() - began, time.process_time() - cpu
most = min(records / wall, len(os.sched_getaffinity(0)) * records / (cpu + r["own_cpu_seconds"]))
print("%-10s round %s: %8.0f records/s at most: bare writes reach %.0f and take %.1f us of CPU a record, the generator %.1f us"
      % ("floor", n, most, records / wall, 1e6 * cpu / records, 1e6 * r["own_cpu_seconds"] / records))
PYTHON
}

medians() {
  python3 - "$work/results" <<'PYTHON'
import json, statistics, sys
rounds = {}
for line in open(sys.argv[1]):
    kind, memory, text = line.split(" ", 2)
    r = json.loads(text)
    rounds.setdefault(kind, []).append((r["records_per_second"], r["latency_at_full_speed_ms"]["p99"], int(memory)))
for kind, rows in rounds.items():
    print("%-10s median:  %8.0f records/s, p99 %.1f ms, %.0f MB at most" % (kind, *map(statistics.median, zip(*rows))))
PYTHON
}

kinds=("$@")
[ $# -gt 0 ] || kinds=(kafka disk memory)
for round in $(seq "${ROUNDS:-3}"); do
  for kind in "${kinds[@]}"; do
    if [ "$kind" = floor ]; then floor "$round"; else cluster "$kind" "$round"; fi
  done
  for kind in "${kinds[@]}"; do
    [ ! -f "$work/$kind+tls-$round.json" ] || ratio "$kind" "$round"
  done
done
medians
