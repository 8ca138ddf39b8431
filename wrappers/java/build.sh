#!/usr/bin/env bash
# Builds the JUnit extension (docs/junit.md). Needs Maven and a JDK, 17 or later.
#   build.sh OUTDIR VERSION DIR...  writes OUTDIR/zkcontroller_VERSION_maven.tar.gz, a Maven repository.
#                                   Each DIR is named ..._OS_ARCH and holds the program and its licenses.
#   build.sh lint                   compiles all sources, with warnings as errors
#   build.sh classpath              prints the libraries that the tests need
set -euo pipefail
umask 022
here=$(cd "$(dirname "$0")" && pwd)
group=io.github.zkcontroller

die() {
  echo "wrappers/java: $*" >&2
  exit 1
}

for program in mvn javac jar; do
  command -v $program >/dev/null || die "$program is missing; install Maven and a JDK (on Debian: make deps)"
done
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
sha1=sha1sum
command -v $sha1 >/dev/null || sha1=shasum

# classpath [MAVEN_FLAG...] fetches the libraries of pom.xml and prints their paths.
classpath() {
  mvn -q -B -f "$here/pom.xml" "$@" dependency:build-classpath -Dmdep.outputFile="$work/classpath" >"$work/log" 2>&1 ||
    die "Maven cannot fetch the libraries: $(cat "$work/log")"
  cat "$work/classpath"
}

# compile FOLDER [MAVEN_FLAG...] compiles the sources below a folder into $work/classes.
compile() {
  local libraries
  libraries=$(classpath "${@:2}")
  find "$1" -name '*.java' -exec javac --release 11 -encoding UTF-8 -g -parameters -Xlint:all -Werror -cp "$libraries" -d "$work/classes" {} +
}

# artifact NAME FOLDER DESCRIPTION [XML] adds a jar of the folder, and its POM, to the repository.
artifact() {
  local dir=$work/repository/${group//.//}/$1/$version file
  mkdir -p "$dir"
  printf 'Implementation-Version: %s\nAutomatic-Module-Name: %s\n' "$version" "io.github.${1//-/.}" >"$work/manifest"
  jar cfm "$dir/$1-$version.jar" "$work/manifest" -C "$2" .
  cat >"$dir/$1-$version.pom" <<EOF
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>$group</groupId>
  <artifactId>$1</artifactId>
  <version>$version</version>
  <description>$3</description>
  <licenses><license><name>Apache-2.0</name></license></licenses>${4:-}
</project>
EOF
  for file in "$dir"/*; do
    $sha1 <"$file" | cut -d' ' -f1 >"$file.sha1"
  done
}

# profile PLATFORM prints the profile with which Maven chooses that platform's artifact.
profile() {
  local os arch
  case $1 in
  linux-amd64) os=linux arch=amd64 ;;
  linux-arm64) os=linux arch=aarch64 ;;
  darwin-amd64) os='mac os x' arch=x86_64 ;;
  darwin-arm64) os='mac os x' arch=aarch64 ;;
  *) return 0 ;; # the user names this artifact
  esac
  cat <<EOF

    <profile>
      <id>$1</id>
      <activation><os><name>$os</name><arch>$arch</arch></os></activation>
      <dependencies>
        <dependency><groupId>$group</groupId><artifactId>zkcontroller-$1</artifactId><version>$version</version><scope>runtime</scope></dependency>
      </dependencies>
    </profile>
EOF
}

case $#:${1:-} in
1:lint)
  compile "$here/src" -Ptests
  exit
  ;;
1:classpath)
  classpath -Ptests
  exit
  ;;
esac
[ $# -ge 3 ] || die "usage: build.sh OUTDIR VERSION DIR... | lint | classpath"
out=$1 version=${2#v} profiles=
shift 2
[[ $version =~ ^[0-9][0-9A-Za-z.+-]*$ ]] || die "'$version' is not a version such as v1.2.3"

for dir in "$@"; do
  [[ $dir =~ _([a-z]+)_([a-z0-9]+)/?$ ]] || die "the name of $dir does not end in _OS_ARCH"
  platform=${BASH_REMATCH[1]}-${BASH_REMATCH[2]}
  mkdir -p "$work/$platform"/{META-INF,"zkcontroller-$platform"}
  cp "$dir/zkcontroller" "$work/$platform/zkcontroller-$platform"
  cp "$dir"/{LICENSE,NOTICE,THIRD_PARTY_LICENSES} "$work/$platform/META-INF"
  artifact "zkcontroller-$platform" "$work/$platform" "The zkcontroller program for $platform"
  profiles+=$(profile "$platform")
done

compile "$here/src/main"
mkdir "$work/classes/META-INF"
cp "$1"/{LICENSE,NOTICE} "$work/classes/META-INF"
# The POM does not name JUnit, so that it cannot change the version that a project uses.
artifact zkcontroller-junit "$work/classes" "A Kafka cluster for JUnit 5 tests" "
  <profiles>$profiles
  </profiles>"
mkdir -p "$out"
tar -C "$work" --owner=0 --group=0 -czf "$out/zkcontroller_${version}_maven.tar.gz" repository
