#!/usr/bin/env bash
# Builds or lints the Python package. The tools go to .cache/python, as pinned in constraints.txt.
#
#   build.sh OUTDIR VERSION DIR...   a wheel for each DIR, which is named NAME_OS_ARCH and has
#                                    zkcontroller, LICENSE, NOTICE and THIRD_PARTY_LICENSES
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
  if ! python3 -m venv --clear "$venv" || ! "$bin/python" -m pip install -q --disable-pip-version-check -c "$here/constraints.txt" "${@:2}"; then
    echo "python: cannot install ${*:2}; that needs Python 3.10 or later with its venv module (on Debian: make deps)" >&2
    exit 1
  fi
  touch "$venv/.complete"
}

if [ "$*" = lint ]; then
  tools lint ruff mypy pytest hatchling
  cd "$here"
  files=(--config ruff.toml --no-cache . "$root"/{internal/tests/system/pytest,examples,bench})
  code=0
  "$bin/ruff" check --quiet "${files[@]}" || code=1
  "$bin/ruff" format --quiet --diff "${files[@]}" || code=1
  "$bin/mypy" --strict --no-error-summary --cache-dir "$root/.cache/python/mypy" src hatch_build.py || code=1
  exit $code
elif [ $# -lt 3 ]; then
  echo "usage: $0 OUTDIR VERSION DIR... | lint" >&2
  exit 2
fi

tools build hatchling
mkdir -p "$1"
out=$(cd "$1" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -R "$here"/{pyproject.toml,hatch_build.py,src} "$work"
mkdir "$work/src/zkcontroller/bin"
for dir in "${@:3}"; do
  dir=${dir%/}
  install -m 755 "$dir/zkcontroller" "$work/src/zkcontroller/bin"
  install -m 644 "$dir"/{LICENSE,NOTICE,THIRD_PARTY_LICENSES} "$work"
  (cd "$work" && HATCH_QUIET=1 WHEEL_VERSION=$2 WHEEL_TARGET=${dir#"${dir%_*_*}"_} "$bin/hatchling" build --target wheel --directory "$out" >/dev/null)
done
