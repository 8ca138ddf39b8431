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

# lists WHAT TEXT PATH... fails unless, for each path, a line of the text ends with it.
lists() {
  local path
  for path in "${@:3}"; do
    [[ $2$'\n' == *"$path"$'\n'* ]] || fail "$1 lacks $path"
  done
}

# field DEB NAME VALUE fails unless the package's field has exactly that value.
field() {
  local value
  value=$(dpkg-deb --field "$1" "$2")
  [ "$value" = "$3" ] || fail "$1 has the $2 '$value' instead of '$3'"
}

# The other spellings of a tag, a pseudo-version or the output of git describe. They do not come from the builders,
# whose work is being checked. Python drops the leading zeros of a commit that has only digits.
python=$(sed -E 's/^([0-9.]+)-(a|b|rc)[a-z]*\.?/\1\2/
  s/\.0\.([0-9]{14})-/.post0.dev\1+/; s/-(0\.)?([0-9]{14})-/.dev\2+/; s/-([0-9]+)-g/.post\1+g/
  s/(\+.*)\+/\1./; s/\+0+([0-9]+(\.dirty)?)$/+\1/' <<<"$version")
debian=$(sed -E 's/-([0-9]+)-g/+\1.g/; s/-/~/' <<<"$version" | tr - .)

artifacts=(junit spring)
for target in "${@:3}"; do
  artifacts+=("${target/\//-}")
  archive=zkcontroller_${version}_${target/\//_}
  if [[ $target == windows/* ]]; then
    program=zkcontroller.exe
    files=$(jar tf "$archive.zip")
  else
    program=zkcontroller
    files=$(tar -tzf "$archive.tar.gz")
  fi
  lists "$archive" "$files" /$program /README.md /docs/dev.md /LICENSE /THIRD_PARTY_LICENSES /man/zkcontroller.1
  [[ $target == linux/* ]] || continue
  deb=zkcontroller_${version}_${target#*/}.deb
  if command -v dpkg-deb >/dev/null; then
    field "$deb" Version "$debian"
    field "$deb" Architecture "${target#*/}"
    field "$deb" Maintainer "${MAINTAINER:-The zkcontroller authors}"
    lists "$deb" "$(dpkg-deb --contents "$deb")" /usr/bin/zkcontroller /doc/zkcontroller/{copyright,changelog.gz}
  else
    echo "package-check: warning: $deb is not checked, because dpkg-deb is not installed" >&2
  fi
done

wheels=(zkcontroller-"$python"-*.whl)
[[ -e ${wheels[0]} && ${#wheels[@]} = $(($# - 2)) ]] || fail "want a wheel of $version for each of ${*:3}, but there are: $(echo ./*.whl)"
"$scripts/../wrappers/python/build.sh" check "${wheels[@]}"

tar -C "$work" -xzf "zkcontroller_${version}_maven.tar.gz"
for name in "${artifacts[@]}"; do
  base=$work/repository/io/github/zkcontroller/zkcontroller-$name/$version/zkcontroller-$name-$version
  for file in "$base"{.pom,.jar,-sources.jar,-javadoc.jar}{,.md5,.sha1,${GPG_KEY:+.asc}}; do
    [ -s "$file" ] || fail "the Maven repository lacks ${file##*/}"
  done
  [[ $name != windows-* ]] || lists "the jar of $name" "$(jar tf "$base.jar")" /zkcontroller.exe
  has "the POM of $name" "$(cat "$base.pom")" "<version>$version<" "<"{name,description,url,license,developer,scm}">"
done
