#!/usr/bin/env bash
# Builds or lints the Python package. The tools go to .cache/python, as pinned in constraints.txt.
#
#   build.sh OUTDIR VERSION DIR...   a wheel for each DIR, which is named NAME_OS_ARCH and has
#                                    the program, LICENSE, NOTICE and THIRD_PARTY_LICENSES
#   build.sh wheel OUTDIR            builds the program, and a wheel for this machine
#   build.sh check WHEEL...          applies twine's checks, and refuses relative links, which are dead on PyPI
#   build.sh ready                   installs the tools for building and checking
#   build.sh lint
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
root=${here%/*/*}
export PYTHONDONTWRITEBYTECODE=1

# tools NAME PACKAGE... installs the packages once, and sets bin to the folder of their commands.
tools() {
  local venv
  venv=$root/.cache/python/$1-$(cksum <"$here/constraints.txt" | cut -d' ' -f1)
  bin=$venv/bin
  [ ! -e "$venv/.complete" ] || return 0
  if ! python3 -c 'import sys; sys.exit(sys.version_info < (3, 15))'; then
    echo "python: python3 must be Python 3.15 or later; install it from https://www.python.org/downloads/" >&2
    exit 1
  fi
  if ! python3 -m venv --clear "$venv" || ! "$bin/python" -m pip install -q --disable-pip-version-check -c "$here/constraints.txt" "${@:2}"; then
    echo "python: cannot install ${*:2}; that needs Python's venv module and access to PyPI" >&2
    exit 1
  fi
  touch "$venv/.complete"
}

if [ "$*" = lint ]; then
  tools lint ruff mypy pytest hatchling
  cd "$here"
  files=(--config ruff.toml --no-cache . "$root"/{internal/tests/system/{pytest,defaults},examples,bench,scripts,conformance/histories})
  code=0
  "$bin/ruff" check --quiet "${files[@]}" || code=1
  "$bin/ruff" format --quiet --diff "${files[@]}" || code=1
  "$bin/mypy" --strict --no-error-summary --cache-dir "$root/.cache/python/mypy" src hatch_build.py "$root"/scripts/*.py || code=1
  "$bin/mypy" --strict --no-error-summary --cache-dir "$root/.cache/python/mypy" "$root"/conformance/histories/*.py || code=1
  exit $code
elif [ "$*" = ready ]; then
  tools build hatchling
  tools check twine
  exit
elif [ "${1:-}" = check ]; then
  tools check twine
  "$bin/twine" --no-color check --strict "${@:2}" >&2
  for wheel in "${@:2}"; do
    "$bin/python" - "$wheel" <<'END'
import re, sys, zipfile
wheel = zipfile.ZipFile(sys.argv[1])
metadata = next(wheel.read(name).decode() for name in wheel.namelist() if name.endswith("/METADATA"))
if links := re.findall(r"\]\((?!https://)([^)]*)\)", metadata):
    sys.exit(f"python: the description has links that are dead on PyPI: {links}")
END
  done
  exit
fi

# wheel OUTDIR
wheel() (
  tools build hatchling
  mkdir -p "$1"
  out=$(cd "$1" && pwd)
  cd "$here"
  "$bin/hatchling" build --target wheel --directory "$out"
)

if [ $# = 2 ] && [ "$1" = wheel ]; then
  wheel "$2"
elif [ $# -ge 3 ]; then
  for dir in "${@:3}"; do
    dir=$(cd "$dir" && pwd)
    if [[ ! $dir =~ _((linux|darwin)_(amd|arm)64|windows_amd64)$ ]]; then # it would get this machine's tag
      echo "python: hatch_build.py has no wheel tag for the platform of $dir" >&2
      exit 1
    fi
    HATCH_QUIET=1 WHEEL_FOLDER=$dir WHEEL_VERSION=$2 WHEEL_TARGET=${dir#"${dir%_*_*}"_} wheel "$1" >/dev/null
  done
else
  echo "usage: $0 OUTDIR VERSION DIR... | wheel OUTDIR | check WHEEL... | ready | lint" >&2
  exit 2
fi
