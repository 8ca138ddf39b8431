#!/usr/bin/env bash
# clients-check.sh kgo|kafka-python ZKCONTROLLER RESULTS: runs a client's own suite
# on three emulated brokers, writes its output to RESULTS and compares that with
# clients-baseline.txt. The last line is the verdict.
set -uo pipefail
here=$(cd "$(dirname "$0")" && pwd)
suite=$1 program=$2 results=$3

run() { # ARGUMENTS-OF-THE-SUITE...
  : >"$results"
  # shellcheck disable=SC2016 # dev passes the brokers' addresses to the shell that it starts
  KGO_TEST_RECORDS=3000 PEER_TIMEOUT=5m PEER_RESULTS=$results timeout 600 "$program" dev --profile 3.9 -- \
    bash -c 'exec "$0" "$1" "$ZKC_BOOTSTRAP_SERVERS" "${@:2}"' "$here/clients" "$suite" "$@"
}

baseline() { # SECTION: prints its names
  awk -v section="[$1]" '/^\[/ {on = $0 == section; next} on && NF && !/^#/ {print $1}' "$here/clients-baseline.txt"
}

if [ "$suite" = kgo ]; then # every test of the baseline must pass
  run -run "^($(baseline kgo | paste -sd '|'))\$"
  wrong=$(baseline kgo | grep -vxFf <(sed -nE 's/^--- PASS: ([A-Za-z0-9_]+) .*/\1/p' "$results") | paste -sd ' ')
  echo "kgo: $(grep -c '^--- PASS' "$results") of $(baseline kgo | wc -l) passed${wrong:+; did not: $wrong}"
else # only the tests of the baseline may fail
  run
  wrong=$(sed -nE 's/^(FAILED|ERROR) [^ ]*::([A-Za-z0-9_]+).*/\2/p' "$results" | grep -vxFf <(baseline 'kafka-python may fail') | sort -u | paste -sd ' ')
  sum=$(grep -E '^=+ .* passed.* in ' "$results" | tail -1 | tr -d =)
  [ -n "$sum" ] || wrong="$wrong (the suite did not finish)"
  echo "kafka-python:$sum${wrong:+; failed, though not in clients-baseline.txt: $wrong}"
fi
[ -z "$wrong" ]
