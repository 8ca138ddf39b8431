#!/usr/bin/env bash
# Plays what real brokers did (conformance/isrtrace/recordings) with brokers of
# bin/zkcontroller, each a process and a candidate for the controller, on its own
# ZooKeeper, and compares every change of every znode, from the transaction log.
#
#   run.sh full                # all, about 15 minutes
#   run.sh 2.8.2/isr-basic     # these
#   run.sh short               # all, in one process on virtual time: TestTimelines
#
# The short form opens no port and does not depend on the load of the machine.
# The others use the real clock. ISR_PARALLEL (3) are played at once, ports from
# ISR_PORT (32000) on, 10 for each; recordings and the brokers' output go to OUT
# (.cache/judges/isr). Windows are for an idle machine: ISR_SLACK (0) milliseconds
# are added to their ends.
#
# Differences that artefacts.txt names are those of a recording, not ours: they
# are counted only. Exit code 1 if an oracle differs.
# shellcheck disable=SC2016,SC2317 # play is called by xargs, which fills in the slot
set -uo pipefail
cd "$(dirname "$0")/../.." || exit
oracles=$PWD/conformance/isrtrace/recordings
mkdir -p .cache/bin "${OUT:=$PWD/.cache/judges/isr}"
isrtrace=$PWD/.cache/bin/isrtrace
ours=${ZKC:-$PWD/bin/zkcontroller}
export oracles isrtrace ours artefacts=$PWD/conformance/isrtrace/artefacts.txt OUT ISR_PORT=${ISR_PORT:-32000} ISR_SLACK=${ISR_SLACK:-0}

# protocol is the inter.broker.protocol.version that the folder's brokers had.
protocol() {
  case $1 in
    0.10.1.1) echo 0.10.1 ;;
    0.10.2.2) echo 0.10.2 ;;
    2.8.2) echo 2.6 ;;
    *) echo "${1%.*}" ;;
  esac
}

cluster() { # PORT VERSION
  cat <<JSON
{
  "version": "zkcontroller, inter.broker.protocol.version=$2",
  "zookeeper": "127.0.0.1:$1", "base_port": $1, "txn_log": true, "warm_up": true, "start_wait_ms": 1000,
  "zk_cmd": ["$ours", "zookeeper", "{zoocfg}"], "zoo_cfg": {"forceSync": "no"},
  "broker_cmd": ["$ours", "broker", "--config", "{props}", "--controller", "--records"],
  "settings": {
    "broker.id": "{id}", "listeners": "PLAINTEXT://127.0.0.1:{port}", "zookeeper.connect": "{zk}",
    "zookeeper.session.timeout.ms": "60000", "inter.broker.protocol.version": "$2",
    "log.dirs": "{dir}/d{id}", "auto.leader.rebalance.enable": "false"
  }
}
JSON
}

# differs prints what a comparison found that is no artefact, and fails if there is nothing.
differs() { # NAME COMPARE-LOG
  grep -A 1 -E '^(DIFF|isrtrace: [^0-9])' "$2" | grep -vxF -- -- |
    grep -vEf <(awk -v name="$1" '$1 == name { sub(/^[^ ]+ +/, ""); print }' "$artefacts") -e '^isrtrace: [0-9]+ differences$' -e '^[^ ]+: [0-9]+ expected changes'
}

play() { # SLOT NAME
  local port=$((ISR_PORT + $1 * 10)) oracle=$oracles/$2.json dir=$OUT/$2
  rm -rf "$dir" && mkdir -p "$dir"
  cluster "$port" "$(protocol "${2%/*}")" >"$dir/cluster.json"
  if ! "$isrtrace" play -scenario "$oracle" -cluster "$dir/cluster.json" -dir "$dir/work" -out "$dir/run.json" >"$dir/play.log" 2>&1; then
    tail -5 "$dir/play.log" >"$dir/differs.log"
  elif "$isrtrace" compare -slack "$ISR_SLACK" "$oracle" "$dir/run.json" >"$dir/compare.log" 2>&1 || ! differs "$2" "$dir/compare.log" >"$dir/differs.log"; then
    echo "ok      $2$(grep -c '^DIFF' "$dir/compare.log" | sed '/^0$/d; s/.*/, but for & differences with a name/')"
    return 0
  fi
  echo "FAILED  $2: $dir"
  head -30 "$dir/differs.log" | sed 's/^/        /'
  return 1
}
export -f play differs cluster protocol

case ${1:-} in
  short)
    (cd conformance/isrtrace && ${GO:-go} test -vet=off -count=1 -run '^TestTimelines$' .) || { echo "isr: on virtual time, some oracles differ" && exit 1; }
    echo "isr: on virtual time, all oracles as recorded"
    exit 0
    ;;
  full) mapfile -t names < <(cd "$oracles" && printf '%s\n' */*.json | sed 's/\.json$//') ;;
  "") echo "usage: $0 short|full|RELEASE/NAME..." >&2 && exit 2 ;;
  *) names=("$@") ;;
esac
(cd conformance/isrtrace && ${GO:-go} build -o "$isrtrace" .) || exit
printf '%s\n' "${names[@]}" | xargs -P "${ISR_PARALLEL:-3}" --process-slot-var=slot -I{} bash -c 'play "$slot" {}'
code=$?
echo "isr: ${#names[@]} oracles, $([ "$code" = 0 ] && echo all as recorded || echo some differ)"
[ "$code" = 0 ]
