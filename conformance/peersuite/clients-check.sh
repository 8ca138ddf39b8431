#!/usr/bin/env bash
# clients-check.sh SUITE ZKCONTROLLER RESULTS: runs a client's own suite (see ./clients)
# on emulated brokers, writes its output to RESULTS and compares that with
# clients-baseline.txt. The last line is the verdict.
set -uo pipefail
here=$(cd "$(dirname "$0")" && pwd)
suite=$1 program=$2 results=$3
brokers=3

run() { # ARGUMENTS-OF-THE-SUITE...
  : >"$results"
  # shellcheck disable=SC2016 # dev passes the brokers' addresses to the shell that it starts
  KGO_TEST_RECORDS=3000 PEER_TIMEOUT=10m PEER_RESULTS=$results timeout 1200 "$program" dev --profile 3.9 --brokers "$brokers" -- \
    bash -c 'exec "$0" "$1" "$ZKC_BOOTSTRAP_SERVERS" "${@:2}"' "$here/clients" "$suite" "$@"
}

baseline() { # SECTION: prints its names
  awk -v section="[$1]" '/^\[/ {on = $0 == section; next} on && NF && !/^#/ {print $1}' "$here/clients-baseline.txt"
}

# all_must_pass wants every test of the baseline among the names that a sed script finds.
all_must_pass() { # SCRIPT
  wrong=$(baseline "$suite" | grep -vxFf <(sed -nE "$1" "$results") | paste -sd ' ')
  echo "$suite: $(($(baseline "$suite" | wc -l) - $(wc -w <<<"$wrong"))) of $(baseline "$suite" | wc -l) passed${wrong:+; did not: $wrong}"
}

# few_may_fail wants pytest to finish, and only the tests of the baseline to fail.
few_may_fail() {
  local sum
  wrong=$(sed -nE 's/^(FAILED|ERROR) [^ ]*::([A-Za-z0-9_]+).*/\2/p' "$results" | grep -vxFf <(baseline "$suite may fail") | sort -u | paste -sd ' ')
  sum=$(grep -E '^=+ .* passed.* in ' "$results" | tail -1 | tr -d =)
  [ -n "$sum" ] || wrong="$wrong (the suite did not finish)"
  echo "$suite:$sum${wrong:+; failed, though not in clients-baseline.txt: $wrong}"
}

# The brokers that each suite takes for granted.
case $suite in
  kgo) export ZKC_GROUP_COORDINATOR_REBALANCE_PROTOCOLS=classic,consumer ;;
  kafka-python) export ZKC_NUM_PARTITIONS=3 ;;
  sarama) brokers=5 && export ZKC_AUTO_CREATE_TOPICS_ENABLE=false ;;
  librdkafka) export ZKC_NUM_PARTITIONS=4 ZKC_DEFAULT_REPLICATION_FACTOR=3 ;;
  aiokafka) brokers=1 && export ZKC_NUM_PARTITIONS=2 ;;
esac
case $suite in
  kgo | sarama)
    run -run "^($(baseline "$suite" | paste -sd '|'))\$"
    all_must_pass 's/^--- PASS: ([A-Za-z0-9_]+) .*/\1/p'
    ;;
  librdkafka)
    run
    all_must_pass 's/^\| ([0-9a-z_]+) +\| +PASSED .*/\1/p'
    ;;
  *)
    run
    few_may_fail
    ;;
esac
[ -z "$wrong" ]
