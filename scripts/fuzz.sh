#!/usr/bin/env bash
# Runs every fuzz target for FUZZTIME (10s), two packages at a time. Inputs that
# fail are saved under the package's testdata/fuzz. Exit code 1 if there is one.
# shellcheck disable=SC2317 # the functions are called by xargs
set -uo pipefail
cd "$(dirname "$0")/.." || exit
export go=${GO:-go} out=$PWD/.cache/fuzz

fuzz_target() { # DIR TARGET
  local log=$out/$1/$2.log
  # The fuzzer itself sometimes fails when its time is up, without a failing input.
  if (cd "$1" && "$out/$1/test" -test.run '^$' -test.fuzz "^$2\$" -test.fuzztime "${FUZZTIME:-10s}" \
    -test.parallel 1 -test.fuzzcachedir "$out/$1/corpus") >"$log" 2>&1 ||
    { grep -q 'context deadline exceeded' "$log" && ! grep -q 'Failing input' "$log"; }; then
    echo "fuzz $1 $2: ok, $(grep -o 'execs: [0-9]*' "$log" | tail -1)"
    return 0
  fi
  echo "fuzz $1 $2: FAILED"
  tail -30 "$log"
  return 1
}

# fuzz_package links the package's test once for all of its targets.
fuzz_package() { # DIR
  local target code=0
  mkdir -p "$out/$1"
  $go test -c -vet=off -fuzz . -o "$out/$1/test" "./$1" || return 1
  while read -r target; do
    fuzz_target "$1" "$target" </dev/null || code=1
  done < <(sed -nE 's/^func (Fuzz[A-Za-z0-9_]*).*/\1/p' "$1"/*_test.go)
  return "$code"
}
export -f fuzz_target fuzz_package

git ls-files -co --exclude-standard '*_test.go' | xargs grep -l '^func Fuzz' | xargs dirname | sort -u |
  xargs -P 2 -n 1 bash -c 'fuzz_package "$@"' fuzz || exit 1
