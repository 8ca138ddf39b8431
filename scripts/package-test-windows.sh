#!/usr/bin/env bash
# package-test-windows.sh archive|wheel|jars tests one of the Windows packages in dist/. Run it on Windows, in Git Bash.
# It needs Python, and also Go for the archive, and JDK 25 and Maven 3.10 for the jars.
set -euo pipefail
cd "$(dirname "$0")/.."
calls=internal/node/fixture/testdata/calls.txt
mkdir -p .cache
work=$(mktemp -d .cache/windows.XXXXXX) # bash and Windows agree on a relative path
trap 'rm -rf "$work"' EXIT

case ${1:-} in
archive)
  python -m zipfile --extract dist/zkcontroller_*_windows_amd64.zip "$work"
  TEST_BINARY=$(cygpath -am "$work"/*/zkcontroller.exe) go test -count=1 -v ./internal/tests/windows
  ;;
wheel)
  python -m venv "$work"
  "$work/Scripts/python" -m pip install -c wrappers/python/constraints.txt dist/*-win_amd64.whl pytest confluent-kafka
  "$work/Scripts/zkcontroller" version
  CALLS_TABLE=$calls "$work/Scripts/python" -B -m pytest --strict-markers -W error -p no:cacheprovider \
    internal/tests/system/pytest/testdata/{methods,calls,aiming,bad_input}.py
  ;;
jars)
  tar -C "$work" -xzf dist/zkcontroller_*_maven.tar.gz
  classpath="$work/classes;$(wrappers/java/build.sh classpath)"
  for pom in "$work"/repository/io/github/zkcontroller/zkcontroller-{junit,windows-amd64}/*/*.pom; do
    classpath+=";${pom%.pom}.jar"
  done
  javac -cp "$classpath" -d "$work/classes" wrappers/java/src/test/java/io/github/zkcontroller/tests/*.java
  mockito=$(tr ';' '\n' <<<"$classpath" | grep mockito-core)
  java -javaagent:"$mockito" -cp "$classpath" -Dcalls.table=$calls org.junit.platform.console.ConsoleLauncher execute --fail-if-no-tests \
    --select-class=io.github.zkcontroller.tests.{Cluster,Aim,Extension,Calls,Mocks}Test
  ;;
*)
  echo "usage: $0 archive|wheel|jars" >&2
  exit 2
  ;;
esac
