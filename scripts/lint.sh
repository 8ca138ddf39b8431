#!/usr/bin/env bash
# Formatting, vet, staticcheck, shellcheck, types of the dashboard's scripts, and the wrappers' linters.
# Prints findings; exit code 1 if any. With the argument "core", vet for macOS covers only the packages
# with files that neither Linux nor Windows builds, which saves compiling the module once more.
set -uo pipefail
cd "$(dirname "$0")/.." || exit
go=${GO:-go}
staticcheck=v0.8.2 # honnef.co/go/tools, 2026.2.2
actionlint=v1.7.12
typescript=7.1.2
code=0
bin=$PWD/.cache/bin
mkdir -p "$bin"

unformatted=$(git ls-files -co --exclude-standard '*.go' | xargs -r gofmt -l) || code=1
if [ -n "$unformatted" ]; then
  printf 'not formatted, run gofmt -w on:\n%s\n' "$unformatted"
  code=1
fi
if [ ! -x "$bin/staticcheck-$staticcheck" ]; then
  # With other flags than ours, Go would compile its standard library again.
  if ! GOBIN=$bin GOFLAGS="${GOFLAGS:-} -mod=mod" $go install honnef.co/go/tools/cmd/staticcheck@$staticcheck; then
    echo "lint: staticcheck $staticcheck cannot be installed"
    exit 1
  fi
  mv "$bin/staticcheck" "$bin/staticcheck-$staticcheck"
fi
for module in . bench/kfake conformance examples/testcontainers examples/virtual-time internal/tests/system internal/tests/system/defaults/testdata/go; do
  (cd $module && $go vet ./...) || code=1
  (cd $module && "$bin/staticcheck-$staticcheck" ./...) || code=1
done
# Files behind a tag. Those of bufpool are named, because the tag "race" would rebuild the standard library.
for tagged in "-tags transcript ./internal/sim" "internal/base/bufpool/bufpool.go internal/base/bufpool/race.go"; do
  read -ra arguments <<<"$tagged"
  $go vet "${arguments[@]}" || code=1
  "$bin/staticcheck-$staticcheck" "${arguments[@]}" || code=1
done

# Vet has everything compiled for the other system. Nothing runs that code, so it need not be optimized.
vet_for() { # SYSTEM PACKAGE...
  GOOS=$1 CGO_ENABLED=0 $go vet -gcflags='all=-N -l -dwarf=false' "${@:2}" || { echo "lint: vet fails with GOOS=$1"; code=1; }
}
files_for() { # SYSTEM; prints lines of PACKAGE FILE
  local each='{{$.ImportPath}} {{println .}}{{end}}'
  GOOS=$1 CGO_ENABLED=0 $go list -f "{{range .GoFiles}}$each{{range .TestGoFiles}}$each{{range .XTestGoFiles}}$each" ./...
}
vet_for windows ./...
if [ "${1:-}" = core ]; then
  # shellcheck disable=SC2046 # a list of words
  vet_for darwin $(files_for darwin | grep -vxFf <(files_for linux && files_for windows) | cut -d' ' -f1 | sort -u)
else
  vet_for darwin ./...
fi
if command -v shellcheck >/dev/null; then
  shellcheck scripts/*.sh scripts/services/*.sh bench/*.sh examples/*/*.sh wrappers/*/*.sh conformance/*/*.sh conformance/zkdiff/suites/*.sh conformance/peersuite/clients.d/*.sh .ci/run || code=1
else
  echo "lint: shellcheck is missing; install it (on Debian: make deps)"
  code=1
fi
$go run github.com/rhysd/actionlint/cmd/actionlint@$actionlint .github/workflows/*.yml || code=1
tsc_dir=$PWD/.cache/typescript-$typescript
if ! command -v npm >/dev/null; then
  echo "lint: npm is missing; install Node.js 26"
  code=1
elif [ -x "$tsc_dir/node_modules/.bin/tsc" ] ||
  npm install --prefix "$tsc_dir" --no-audit --no-fund --ignore-scripts --loglevel=error "typescript@$typescript" >/dev/null; then
  "$tsc_dir/node_modules/.bin/tsc" --noEmit --allowJs --checkJs --strict --target es2022 --module es2022 --lib es2022,dom,dom.iterable \
    internal/dashboard/web/static/*.js || code=1
else
  echo "lint: TypeScript $typescript cannot be installed"
  code=1
fi
wrappers/python/build.sh lint || code=1
wrappers/java/build.sh lint || code=1
[ $code = 0 ] && echo "lint: clean"
exit $code
