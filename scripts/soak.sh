#!/usr/bin/env bash
# Searches for new faults with a random seed and the fuzzers. It gates no commit. Write out whatever
# it finds as a named case: a seed means something else once a generator's lists have grown.
#
#   scripts/soak.sh            # SEED repeats a run; ROUNDS and FUZZTIME say how long it takes
set -uo pipefail
cd "$(dirname "$0")/.." || exit
go=${GO:-go}
seed=${SEED:-$((RANDOM * 32768 + RANDOM + 1))}
rounds=${ROUNDS:-200}
export TEST_FULL=1 TEST_SEED=$seed
code=0
try() { # ARGUMENTS OF go test
  echo "soak: go test $*"
  $go test "$@" -vet=off -count=1 -timeout $((30 + rounds / 2))m || code=1
}

# seeded_tests prints a line for each package whose tests follow TEST_SEED: its folder, and a pattern
# for those tests. If a helper draws the seeds, that is all of them.
# shellcheck disable=SC2016 # the dollars are awk's
seeded_tests() {
  git ls-files -co --exclude-standard '*_test.go' | xargs awk '
    /^func / { test = $2 ~ /^Test/ ? substr($2, 1, index($2, "(") - 1) "$" : "Test" }
    /^\t.*(sampling\.Seeds?\(|advicetest\.Transit\{)/ {
      dir = FILENAME; sub(/[^\/]*$/, "", dir)
      if (!seen[dir, test]++) tests[dir] = tests[dir] "|^" test
    }
    END { for (dir in tests) print "./" dir, substr(tests[dir], 2) }' | sort
}

echo "soak: SEED=$seed"
read -ra with_rapid < <($go list -f '{{.ImportPath}} {{.TestImports}} {{.XTestImports}}' ./... | awk '/tests\/fixedseed[] ]/ && $1 !~ /fixedseed/ {printf "%s ", $1}')
RAPID_SEED=$seed RAPID_CHECKS=$((rounds * 5)) try "${with_rapid[@]}"
while read -r package tests; do
  try "$package" -run "$tests" </dev/null
done < <(seeded_tests)
try ./internal/sim -first-seed "$seed" -seeds $((rounds * 5))
try ./internal/sim -run '^TestEveryOrderOfFaults$' -search.faults 4
try ./internal/tests/failover -run '^TestUsersAtEveryStep$' -every-pace
try ./internal/tests/badinput -attack-first "$seed" -attack-seeds $((rounds * 5))
# Every ordinary outage must be cured. The seeds that edit znodes only report their rate, and fail if it has clearly risen.
try -C internal/tests/remedies -run '^Test(OrdinaryOutages|RatesAfterEditsByHand)$' -rates -seeds "$seed-$((seed + rounds - 1))"
# The limit on decisions is checked from 500 ordinary histories on, which are a third of all.
HISTORIES=$seed-$((seed + rounds * 10 - 1)) try ./internal/tests/recovery -run '^TestRecoveredHistories$'
# With -C, go test prints the rates and the differing scripts of a run that passes too. A rate is judged from 200 scripts on.
try -C internal/tests/incidents -run 'TestGeneratedIncidents|TestGuardErasesNothing|TestGuardKeepsNothingElseOffline' -incidents.seed "$seed" -incidents.count "$rounds"
try ./internal/tests/durability -lossless.realtime -lossless.seed "$seed" -lossless.rounds "$rounds" -copy.seed "$seed" -copy.rounds "$rounds" \
  -losses.seed "$seed" -losses.rounds "$rounds"
try ./internal/tests/consumergroups -groups.seed "$seed" -groups.rounds "$rounds"
try -C internal/tests/system ./kafka -run '^Test(Lossless|ExactlyOnce)$' \
  -lossless.seed "$seed" -lossless.rounds $(((rounds + 9) / 10)) -copy.seed "$seed" -copy.rounds $(((rounds + 9) / 10))
echo "soak: generated histories beside real Kafka"
python3 -B conformance/histories --seed "$seed" --count $(((rounds + 49) / 50)) || code=1
scripts/fuzz.sh || code=1
[ $code = 0 ] || echo "soak: something failed with SEED=$seed"
exit $code
