#!/usr/bin/env bash
# Builds the JUnit extension and the Spring adapter (docs/testing.md).
# Needs JDK 25 and Maven 3.10, or later ones. On Windows, run it in Git Bash.
#   build.sh OUTDIR VERSION DIR...  writes OUTDIR/zkcontroller_VERSION_maven.tar.gz, a Maven repository.
#                                   Each DIR is named ..._OS_ARCH and holds the program and its licenses.
#                                   GPG_KEY names the key that signs the files. JAVADOC=no leaves out the Javadoc jars.
#                                   MAINTAINER, as "Name <address>", is the developer in the POMs.
#   build.sh install                builds the program with Go, and installs the artifacts for this machine
#                                   into the local Maven repository
#   build.sh ready                  fails if a tool or library is missing, or if GPG_KEY is set and cannot sign
#   build.sh lint                   compiles all sources, with warnings as errors
#   build.sh classpath              prints the libraries that the tests need
set -euo pipefail
umask 022
here=$(cd "$(dirname "$0")" && pwd)
group=io.github.zkcontroller
home=https://github.com/zkcontroller/zkcontroller

die() {
  echo "wrappers/java: $*" >&2
  exit 1
}

for program in mvn javac jar; do
  command -v $program >/dev/null || die "$program is missing; install JDK 25 and Maven 3.10"
done
found=$(javac -version 2>&1) || true
if ! [[ $found =~ javac\ ([0-9]+) ]] || ((BASH_REMATCH[1] < 25)); then
  die "install JDK 25 or later, and put it first in PATH; javac -version says: $found"
fi
found=$(mvn -B -version 2>&1) || true
if ! [[ $found =~ Apache\ Maven\ ([0-9]+)\.([0-9]+) ]] || ((BASH_REMATCH[1] * 100 + BASH_REMATCH[2] < 310)); then
  die "install Maven 3.10 or later, and put it first in PATH; mvn -version says: $found"
fi
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
separator=:
if command -v cygpath >/dev/null; then # Git Bash, whose own paths mean nothing to Java
  here=$(cygpath -m "$here")
  work=$(cygpath -m "$work")
  separator=';'
fi
sha1=sha1sum
command -v $sha1 >/dev/null || sha1=shasum
md5=md5sum
command -v $md5 >/dev/null || md5=md5

developer="<name>The zkcontroller authors</name>"
if [[ ${MAINTAINER:-} =~ ^([^\<\>]+)\ \<([^\<\>]+)\>$ ]]; then
  # shellcheck disable=SC2001 # bash's own replacement treats & differently from release to release
  developer=$(sed 's/&/\&amp;/g' <<<"<name>${BASH_REMATCH[1]}</name><email>${BASH_REMATCH[2]}</email>")
fi

# sign prints the signature of its standard input.
sign() { gpg --batch --local-user "$GPG_KEY" --armor --detach-sign; }

check_key() {
  [ -z "${GPG_KEY:-}" ] || sign </dev/null >/dev/null ||
    die "gpg cannot sign with GPG_KEY=$GPG_KEY; name a key of \"gpg --list-secret-keys\", or unset it"
}

# classpath [MAVEN_FLAG...] fetches the libraries of pom.xml and prints their paths.
classpath() {
  mvn -q -B -f "$here/pom.xml" "$@" dependency:build-classpath -Dmdep.outputFile="$work/classpath" >"$work/log" 2>&1 ||
    die "Maven cannot fetch the libraries: $(cat "$work/log")"
  cat "$work/classpath"
}

# compile FOLDER OUTDIR compiles the sources below a folder against $libraries. The JVM's flags suit a short run.
compile() {
  find "$1" -name '*.java' -exec javac -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC \
    --release 25 -g -parameters -Xlint:all -Werror -cp "$libraries" -d "$2" {} +
}

# library NAME LICENSES_DIR turns src/NAME into the folder $work/NAME, $work/NAME-sources.jar and $work/NAME-javadoc.jar.
library() {
  local src=$here/src/$1 classes=$work/$1
  compile "$src" "$classes"
  cp -R "$src/resources/." "$classes"
  cp "$2"/{LICENSE,NOTICE} "$classes/META-INF"
  jar cf "$classes-sources.jar" -C "$src/java" . -C "$classes" META-INF
  if [ "${JAVADOC:-}" != no ]; then
    javadoc -quiet --release 25 -notimestamp -Xdoclint:all,-missing -cp "$libraries" \
      -sourcepath "$src/java" -d "$classes-javadoc" -subpackages $group
    jar cf "$classes-javadoc.jar" -C "$classes-javadoc" .
  fi
}

# artifact NAME FOLDER SOURCES_JAR JAVADOC_JAR DESCRIPTION [XML] adds a jar of the folder to the repository,
# with all that Maven Central requires.
artifact() {
  local dir=$work/repository/${group//.//}/$1/$version file
  mkdir -p "$dir"
  printf 'Implementation-Version: %s\nAutomatic-Module-Name: %s\n' "$version" "io.github.${1//-/.}" >"$work/manifest"
  jar cfm "$dir/$1-$version.jar" "$work/manifest" -C "$2" .
  cp "$3" "$dir/$1-$version-sources.jar"
  [ "${JAVADOC:-}" = no ] || cp "$4" "$dir/$1-$version-javadoc.jar"
  cat >"$dir/$1-$version.pom" <<EOF
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>$group</groupId>
  <artifactId>$1</artifactId>
  <version>$version</version>
  <name>$1</name>
  <description>$5</description>
  <url>$home</url>
  <licenses><license><name>Apache-2.0</name><url>https://www.apache.org/licenses/LICENSE-2.0.txt</url></license></licenses>
  <developers>
    <developer>$developer<organization>zkcontroller</organization><organizationUrl>$home</organizationUrl></developer>
  </developers>
  <scm><connection>scm:git:$home.git</connection><developerConnection>scm:git:$home.git</developerConnection><url>$home</url></scm>${6:-}
</project>
EOF
  for file in "$dir"/*; do
    $sha1 <"$file" | cut -d' ' -f1 >"$file.sha1"
    $md5 <"$file" | cut -d' ' -f1 >"$file.md5"
    [ -z "${GPG_KEY:-}" ] || sign <"$file" >"$file.asc"
  done
}

# profile PLATFORM prints the profile with which Maven chooses that platform's artifact.
profile() {
  local key=name os arch
  case $1 in
  linux-amd64) os=linux arch=amd64 ;;
  linux-arm64) os=linux arch=aarch64 ;;
  darwin-amd64) os='mac os x' arch=x86_64 ;;
  darwin-arm64) os='mac os x' arch=aarch64 ;;
  windows-amd64) key=family os=windows arch=amd64 ;; # the name includes the release
  *) return 0 ;; # the user names this artifact
  esac
  cat <<EOF

    <profile>
      <id>$1</id>
      <activation><os><$key>$os</$key><arch>$arch</arch></os></activation>
      <dependencies>
        <dependency><groupId>$group</groupId><artifactId>zkcontroller-$1</artifactId><version>$version</version><scope>runtime</scope></dependency>
      </dependencies>
    </profile>
EOF
}

install=
case $#:${1:-} in
1:ready)
  check_key
  command -v javadoc >/dev/null || die "javadoc is missing; install a whole JDK"
  classpath >/dev/null
  exit
  ;;
1:install)
  install=yes JAVADOC=no GPG_KEY='' go=${GO:-go}
  command -v "$go" >/dev/null || die "go is missing; install Go 1.27 or later from https://go.dev/dl/"
  dir=$work/zkcontroller_$($go env GOHOSTOS)_$($go env GOHOSTARCH)
  # With the Makefile's flags, Go reuses the packages that make has compiled.
  version=$(cd "$here/../.." &&
    CGO_ENABLED=0 GOOS='' GOARCH='' $go run -trimpath -gcflags=all=-dwarf=false ./scripts/stage program "$dir")
  set -- "" "$version" "$dir"
  ;;
1:lint)
  libraries=$(classpath -Ptests)
  compile "$here/src" "$work/classes"
  exit
  ;;
1:classpath)
  classpath -Ptests
  exit
  ;;
esac
[ $# -ge 3 ] || die "usage: build.sh OUTDIR VERSION DIR... | install | ready | lint | classpath"
out=$1 version=${2#v} profiles=
shift 2
[[ $version =~ ^[0-9][0-9A-Za-z.+-]*$ ]] || die "'$version' is not a version such as v1.2.3"
check_key

# Maven Central wants both jars even of an artifact without Java code, and takes a README in their place.
echo "This artifact holds a program that is written in Go. Its sources and manual are at $home." >"$work/README"
jar cf "$work/readme.jar" -C "$work" README
for dir in "$@"; do
  [[ $dir =~ _([a-z]+)_([a-z0-9]+)/?$ ]] || die "the name of $dir does not end in _OS_ARCH"
  platform=${BASH_REMATCH[1]}-${BASH_REMATCH[2]}
  mkdir -p "$work/$platform"/{META-INF,"zkcontroller-$platform"}
  program=zkcontroller
  [[ $platform != windows-* ]] || program+=.exe
  cp "$dir/$program" "$work/$platform/zkcontroller-$platform"
  cp "$dir"/{LICENSE,NOTICE,THIRD_PARTY_LICENSES} "$work/$platform/META-INF"
  artifact "zkcontroller-$platform" "$work/$platform" "$work/readme.jar" "$work/readme.jar" "The zkcontroller program for $platform"
  profiles+=$(profile "$platform")
done

libraries=$(classpath)
library main "$1"
# The POM does not name JUnit or Spring, so that it cannot change the versions that a project uses.
artifact zkcontroller-junit "$work"/main{,-sources.jar,-javadoc.jar} "A Kafka cluster for JUnit tests" "
  <profiles>$profiles
  </profiles>"
libraries+=$separator$work/main
library spring "$1"
artifact zkcontroller-spring "$work"/spring{,-sources.jar,-javadoc.jar} "Runs Spring's @EmbeddedKafka tests on zkcontroller" "
  <dependencies>
    <dependency><groupId>$group</groupId><artifactId>zkcontroller-junit</artifactId><version>$version</version></dependency>
  </dependencies>"
if [ -n "$install" ]; then
  # The path of a library shows where Maven's settings have put the local repository.
  repository=$(tr "$separator" '\n' <<<"$libraries" | sed -n 's,\\,/,g; s,/org/junit/jupiter/junit-jupiter-api/.*,,p')
  [ -d "$repository" ] || die "cannot find the local Maven repository in the class path $libraries"
  cp -R "$work/repository/." "$repository"
  echo "Installed $group:zkcontroller-junit and zkcontroller-spring into $repository"
  echo "Their version is $version"
  exit
fi
mkdir -p "$out"
tar -C "$work" --owner=0 --group=0 -czf "$out/zkcontroller_${version}_maven.tar.gz" repository
[ -n "${GPG_KEY:-}" ] || echo "wrappers/java: the artifacts are unsigned; Maven Central takes them only if GPG_KEY names a key" >&2
