#!/usr/bin/env bash
# Searches for new faults with a random seed and the fuzzers. It gates no commit: turn whatever
# it finds into a test with that seed or input.
#
#   scripts/soak.sh            # SEED repeats a run; ROUNDS and FUZZTIME say how long it takes
set -uo pipefail
cd "$(dirname "$0")/.." || exit
go=${GO:-go}
seed=${SEED:-$((RANDOM * 32768 + RANDOM + 1))}
rounds=${ROUNDS:-200}
export TEST_FULL=1
code=0
try() { $go test "$@" -vet=off -count=1 -timeout 12h || code=1; }

echo "soak: SEED=$seed"
read -ra with_rapid < <($go list -f '{{.ImportPath}} {{.TestImports}} {{.XTestImports}}' ./... | awk '/tests\/fixedseed[] ]/ && $1 !~ /fixedseed/ {printf "%s ", $1}')
RAPID_SEED=$seed RAPID_CHECKS=$((rounds * 5)) try "${with_rapid[@]}"
try ./sim -first-seed "$seed" -seeds $((rounds * 5))
try ./internal/tests/badinput -attack-first "$seed" -attack-seeds $((rounds * 5))
try ./internal/tests/durability -lossless.realtime -lossless.seed "$seed" -lossless.rounds "$rounds" -copy.seed "$seed" -copy.rounds "$rounds"
try -C internal/tests/system ./kafka -run '^Test(Lossless|ExactlyOnce)$' \
  -lossless.seed "$seed" -lossless.rounds $(((rounds + 9) / 10)) -copy.seed "$seed" -copy.rounds $(((rounds + 9) / 10))
scripts/fuzz.sh || code=1
[ $code = 0 ] || echo "soak: something failed with SEED=$seed"
exit $code
