#!/usr/bin/env bash
# Tags a scratch clone of the last commit, packages it for this machine, and installs it in every way that the
# manual names, each in an empty folder. Each result must reassign a partition or survive a leader's death.
# It needs what "make package" needs and git. It uses lintian if that is installed. TAG chooses the version.
# As root on Debian, it also installs the Debian package on this machine, and purges it.
set -euo pipefail
cd "$(dirname "$0")/.."
root=$PWD
tag=${TAG:-v1.2.3-rc.1}
version=${tag#v}
module=$(go list -m)
os=$(go env GOHOSTOS) arch=$(go env GOHOSTARCH)
maven=$root/.cache/maven-install # keeps the libraries from run to run
work=$(mktemp -d)
clone=$work/clone dist=$work/clone/dist
forget() { rm -rf "$maven/io/github/zkcontroller"; }
trap 'forget; rm -rf "$work"' EXIT
GOFLAGS="$(go env GOFLAGS) -buildvcs=auto"
export GOFLAGS TARGETS=$os/$arch MAINTAINER='Test Build <test@example.org>' GPG_KEY='' PYTHONPATH=''
export PIP_CONSTRAINT=$root/wrappers/python/constraints.txt PIP_DISABLE_PIP_VERSION_CHECK=1
export PIP_BUILD_CONSTRAINT=$PIP_CONSTRAINT

fail() { echo "test-install: $*" >&2; exit 1; }

# step NAME enters a new, empty folder.
step() {
  echo "test-install: $1 (after $SECONDS s)"
  mkdir "$work/$1"
  cd "$work/$1"
}

# refused MESSAGE [VARIABLE=VALUE...] expects that packaging fails with the message.
refused() {
  local out
  if out=$(env "${@:2}" "$clone/scripts/package.sh" 2>&1) || [[ $out != *"$1"* ]]; then fail "want the error '$1', got: $out"; fi
}

# block PAGE LANGUAGE prints the first block of code in that language.
block() { sed -n "/^\`\`\`$2\$/,/^\`\`\`\$/{/^\`\`\`\$/q;/^\`\`\`/!p;}" "$clone/$1" | sed "s/VERSION/$version/"; }

# path_of PROGRAM... prints a PATH that has only these.
path_of() {
  local dir program
  dir=$(mktemp -d "$work/path.XXXXXX")
  for program in "$@"; do ln -s "$(command -v "$program")" "$dir"; done
  echo "$dir"
}

has_version() { [[ $("$1" version) == "zkcontroller $tag "* ]] || fail "$1 is $("$1" version)"; }

reassigns() {
  has_version "$1"
  cat >reassign.sh <<'END'
zkcontroller topics create --topic orders --replica-assignment 1:2
zkcontroller zk create /admin/reassign_partitions --yes \
  '{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[3,2]}]}'
until zkcontroller zk get --raw /brokers/topics/orders | grep -qF '"0":[3,2]'; do
  ((SECONDS < 120))
  sleep 0.1
done
END
  "$1" dev -- bash -e reassign.sh >log 2>&1 || fail "$1 did not reassign: $(cat log)"
}

# pytest_passes PATH REQUIREMENT runs the examples of the manual and of the wheel's description.
pytest_passes() {
  python3 -m venv venv
  PATH=$1 venv/bin/python -m pip install -q --no-compile "$2" pytest confluent-kafka
  has_version venv/bin/zkcontroller
  [ "$(echo venv/lib/*/site-packages/zkcontroller-*.dist-info | sed 's,.*/,,')" = "$(cd "$dist" && echo ./*.whl | cut -d- -f1,2 | cut -c3-).dist-info" ] ||
    fail "pip has installed another version than that of the wheel in dist/"
  block docs/testing.md python >test_manual.py
  block wrappers/python/README.md python >test_description.py
  PATH=$(path_of) venv/bin/pytest -q test_manual.py test_description.py
}

junit_passes() {
  mkdir -p src/test/java
  block docs/libraries.md xml >pom.xml
  block docs/testing.md java >src/test/java/OrdersTest.java
  if ! mvn -B -Dmaven.repo.local="$maven" test >log 2>&1 || ! grep -q 'Tests run: 1, Failures: 0, Errors: 0, Skipped: 0' log; then
    fail "the example of docs/testing.md: $(cat log)"
  fi
}

step refusals
git init -q "$clone"
git -C "$clone" fetch -q --no-tags --update-shallow "$root" HEAD
git -C "$clone" checkout -q -B release FETCH_HEAD
mkdir -p "$root/.cache/bin" "$clone/.cache"
ln -s "$root/.cache/bin" "$clone/.cache" # nfpm takes minutes to compile
refused "python3 javac mvn" PATH="$(path_of bash dirname mktemp rm go)"
refused "TARGETS has plan9/amd64" TARGETS=plan9/amd64
refused "write it as" MAINTAINER=nobody
for bad in v1.2 v1.2.3-rc1 v1.2.3-nightly v2.0.0; do
  git -C "$clone" tag $bad
  refused "cannot be a release"
  git -C "$clone" tag -d $bad >/dev/null
done
git -C "$clone" tag "$tag"
touch "$clone/stray"
refused "without changes"
rm "$clone/stray"

step package
make -s -C "$clone" package
if [ "$os" = linux ] && command -v lintian >/dev/null; then
  lintian --fail-on error,warning "$dist"/*.deb
else
  echo "test-install: skipped lintian"
fi

step archive
tar -xzf "$dist/zkcontroller_${version}_${os}_$arch.tar.gz" --strip-components 1
reassigns ./zkcontroller

step go-install
# The scratch version must stay out of the user's module cache, which serves the libraries as a proxy.
git config --file gitconfig "url.file://$clone.insteadOf" "https://$module"
GIT_CONFIG_GLOBAL=$PWD/gitconfig GIT_ALLOW_PROTOCOL=file GOPRIVATE=$module GOBIN=$PWD GOFLAGS="$GOFLAGS -modcacherw" \
  GOPROXY="file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY)" GOMODCACHE=$PWD/modules \
  go install "$module/cmd/zkcontroller@$tag" 2>log || fail "go install: $(cat log)"
reassigns ./zkcontroller

step pip-from-git
pytest_passes "$(path_of go git)" "git+file://$clone#subdirectory=wrappers/python"

step wheel
pytest_passes "$(path_of)" "$(echo "$dist"/*.whl)"

step maven-install
forget
MAVEN_OPTS="${MAVEN_OPTS:-} -Dmaven.repo.local=$maven" make -s -C "$clone" maven-install
junit_passes

step maven-archive
forget
tar -xzf "$dist/zkcontroller_${version}_maven.tar.gz" --strip-components 1 -C "$maven"
junit_passes

if [ "$(id -u)" = 0 ] && [ -e /etc/debian_version ]; then
  step debian
  "$clone/scripts/package-test.sh"
else
  echo "test-install: skipped the Debian package, which needs root on Debian"
fi
echo "test-install: passed after $SECONDS s"
