#!/usr/bin/env bash
# Times a whole test (start, produce, consume in a group, stop) beside kfake and librdkafka's mock. See README.md.
# Exit codes: 0 zktest takes at most 2.5 times kfake's time, and the fixture no longer than the mock; 1 one of them
# takes longer; 2 the measurement failed. The fixture against kfake and against the mock without its delay is only
# reported, since it is a new process.
set -euo pipefail
cd "$(dirname "$0")/.."
rounds=${ROUNDS:-11}
die() {
  echo "bench: $*" >&2
  exit 2
}
[[ $rounds =~ ^[1-9][0-9]*$ ]] || die "ROUNDS=$rounds: use a positive number"
[ -x bin/zkcontroller ] || die 'bin/zkcontroller is missing; run "make build"'

client=$(grep '^confluent-kafka==' wrappers/python/constraints.txt)
libraries=$PWD/.cache/bench/${client/==/-}
if [ ! -e "$libraries/.complete" ]; then
  python3 -m pip install -q --disable-pip-version-check --only-binary :all: --upgrade --target "$libraries" "$client" ||
    die "cannot install $client; that needs Python with pip"
  touch "$libraries/.complete"
fi
cp -R wrappers/python/src/zkcontroller "$libraries"
ln -sfn "$PWD/bin" "$libraries/zkcontroller/bin"

# A row ends with three medians: our milliseconds, the peer's, and the ratio within a round.
output=$("${GO:-go}" test -C bench/kfake -run '^$' -bench WholeTest -benchtime "${rounds}x") || die "$output"
kfake=$(awk '/^Benchmark/ {
  gsub(/.*\/|-[0-9]+$/, "", $1)
  for (i = 3; i < NF; i += 2) m[$(i + 1)] = $i
  print $1, "kfake franz-go", m["ours-ms"], m["kfake-ms"], m["ours/kfake"]
}' <<<"$output")
mock=$(PYTHONPATH=$libraries python3 -B bench/whole_test_mock.py "$rounds") || die "the comparison with librdkafka's mock failed"

awk 'BEGIN {printf "%-15s %-16s %-16s %9s %9s %6s\n", "cluster", "peer", "client", "ours", "peer", "ratio"}
  {printf "%-15s %-16s %-16s %6.0f ms %6.0f ms %6.2f\n", $1, $2, $3, $4, $5, $6}
  $1 == "zktest" && $6 > 2.5 || $2 == "librdkafka-mock" && $6 > 1 {slower = 1}
  END {exit slower}' <<EOF
$mock
$kfake
EOF
