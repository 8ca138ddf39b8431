#!/usr/bin/env bash
# package-check.sh DIR VERSION OS/ARCH... checks the files that scripts/package.sh has built in DIR.
set -euo pipefail
scripts=$(cd "$(dirname "$0")" && pwd)
cd "$1"
version=${2#v}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

fail() { echo "package-check: $*" >&2; exit 1; }

# has WHAT TEXT PART... fails unless the text contains each part.
has() {
  local part
  for part in "${@:3}"; do
    [[ $2 == *"$part"* ]] || fail "$1 lacks $part"
  done
}

# The spellings of a release. Those of other builds are left to the tests of the wrappers.
python='' debian=''
if [[ $version =~ ^[0-9.]+(-[a-z]+\.?[0-9]+)?$ ]]; then
  python=$(sed -E 's/-(a|b|rc)[a-z]*\.?/\1/' <<<"$version")-
  debian=$(tr - '~' <<<"$version")
fi

artifacts=(junit spring)
for target in "${@:3}"; do
  artifacts+=("${target/\//-}")
  archive=zkcontroller_${version}_${target/\//_}.tar.gz
  has "$archive" "$(tar -tzf "$archive")" /zkcontroller$'\n' /README.md /docs/install.md /LICENSE /THIRD_PARTY_LICENSES /man/zkcontroller.1
  [[ $target == linux/* ]] || continue
  deb=zkcontroller_${version}_${target#*/}.deb
  if command -v dpkg-deb >/dev/null; then
    has "$deb" "$(dpkg-deb --field "$deb")" "Version: $debian" "Architecture: ${target#*/}" "Maintainer: ${MAINTAINER:-}"
    has "$deb" "$(dpkg-deb --contents "$deb")" /usr/bin/zkcontroller /doc/zkcontroller/{copyright,changelog.gz}
  else
    echo "package-check: skipped $deb: dpkg-deb is not installed" >&2
  fi
done

wheels=(zkcontroller-"$python"*.whl)
[[ -e ${wheels[0]} && ${#wheels[@]} = $(($# - 2)) ]] || fail "want a wheel of $version for each of ${*:3}, but there are: $(echo ./*.whl)"
"$scripts/../wrappers/python/build.sh" check "${wheels[@]}"

tar -C "$work" -xzf "zkcontroller_${version}_maven.tar.gz"
for name in "${artifacts[@]}"; do
  base=$work/repository/io/github/zkcontroller/zkcontroller-$name/$version/zkcontroller-$name-$version
  for file in "$base"{.pom,.jar,-sources.jar,-javadoc.jar}{,.md5,.sha1,${GPG_KEY:+.asc}}; do
    [ -s "$file" ] || fail "the Maven repository lacks ${file##*/}"
  done
  has "the POM of $name" "$(cat "$base.pom")" "<version>$version<" "<"{name,description,url,license,developer,scm}">"
done
