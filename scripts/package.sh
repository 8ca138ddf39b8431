#!/usr/bin/env bash
# Builds archives, Debian packages, wheels, Maven artifacts and SHA256SUMS in dist/, and checks them.
#
#   TARGETS     the platforms; by default all of $platforms below
#   MAINTAINER  'Name <address>' for the Debian packages and the POMs; Debian's policy requires an address
#   GPG_KEY     a key without a passphrase, which signs the Maven artifacts; Maven Central refuses unsigned ones
#
# SHA256SUMS is not signed.
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022
go=${GO:-go}
platforms="linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64"
targets=${TARGETS:-$platforms}
home=https://github.com/zkcontroller/zkcontroller
authors="The zkcontroller authors"
nfpm_version=v2.49.1
nfpm=$PWD/.cache/bin/nfpm-$nfpm_version
root=$PWD
export CGO_ENABLED=0
unset GOOS GOARCH
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
native=$work/native/zkcontroller

die() { echo "package: $*" >&2; exit 1; }

# The version comes from git, whatever GOFLAGS says. What is handed to others must have every license.
stage() { REQUIRE_LICENSES=1 GOFLAGS="$($go env GOFLAGS) -buildvcs=auto" $go run ./scripts/stage "$@"; }

# prerequisites fails on all that can be known before the builds, which take minutes. It sets tags.
prerequisites() {
  local program target tag missing=
  for program in "$go" python3 javac mvn tar gzip awk; do
    command -v "$program" >/dev/null || missing+=" $program"
  done
  [ -z "$missing" ] || die "install these first (see make deps):$missing
\"make wheel\" and \"make maven-install\" need fewer tools."
  tar --owner=0 --group=0 -cf "$work/probe.tar" LICENSE || die "this tar cannot set the owner of files; put GNU tar first on the PATH"
  for target in $targets; do
    [[ " $platforms " == *" $target "* ]] || die "TARGETS has $target; choose from $platforms"
  done
  [[ -z ${MAINTAINER:-} || $MAINTAINER =~ ^[^\<\>[:cntrl:]]+\ \<[^\<\>[:space:]]+@[^\<\>[:space:]]+\>$ ]] ||
    die "MAINTAINER is '$MAINTAINER'; write it as 'Name <address>'"
  tags=
  [ ! -e .git ] || tags=$(git tag --points-at HEAD --list 'v*')
  for tag in $tags; do
    [[ $tag =~ ^v[01](\.(0|[1-9][0-9]*)){2}(-(alpha|beta|rc)\.(0|[1-9][0-9]*))?$ ]] ||
      die "the tag $tag cannot be a release; use one such as v1.2.3 or v1.2.3-rc.1 (from v2 on, Go requires a new module path)"
    [ -z "$(git status --porcelain)" ] || die "the release $tag needs a clone without changes; see git status"
  done
  wrappers/java/build.sh ready
  wrappers/python/build.sh ready
  if [[ $targets == *linux* && ! -x $nfpm ]]; then
    echo "package: installing nfpm $nfpm_version into .cache/bin"
    GOBIN=${nfpm%/*} $go install -trimpath github.com/goreleaser/nfpm/v2/cmd/nfpm@$nfpm_version
    mv "${nfpm%/*}/nfpm" "$nfpm"
  fi
}

# man_pages PARENT SUMMARY [WORD...] writes the pages of a command and its subcommands.
man_pages() {
  local parent=$1 summary=$2 page help name
  shift 2
  page=$(echo zkcontroller "$@" | tr ' ' -)
  help=$("$native" "$@" --help)
  PAGE=$page PARENT=$parent SUMMARY=$summary VERSION=$version awk -f scripts/man.awk <<<"$help" >"$work/common/man/$page.1"
  [[ $help == *" COMMAND [flags]"* ]] || return 0
  "$native" __complete "$@" "" 2>/dev/null | grep -Ev '^(:|help)' | while read -r name summary; do
    man_pages "$page" "$summary" "$@" "$name"
  done
}

# debian_package DIR ARCH adapts the files of an archive in place, and packs them.
debian_package() (
  cd "$1"
  cp -R "$root/deploy/debian" .
  sed 's,/usr/local/bin/,/usr/bin/,' "$root/deploy/zkcontroller.service" >deploy/zkcontroller.service
  {
    cat NOTICE
    printf '\nSource: %s\nLicense: Apache-2.0, see /usr/share/common-licenses/Apache-2.0\n' $home
    printf '\nThe program links the following libraries.\n'
    cat THIRD_PARTY_LICENSES
  } >copyright
  # For dpkg, 1.0.0~rc1 comes before 1.0.0, and 1.0.0+3.gabcdef (git describe) after it.
  VERSION=$(sed -E 's/^v//; s/-([0-9]+)-g/+\1.g/; s/-/~/; s/-/./g' <<<"$version")
  printf 'zkcontroller (%s) unstable; urgency=medium\n\n  * The changes are listed at\n    %s\n\n -- %s  %s\n' \
    "$VERSION" "$home/commits/$ref" "${MAINTAINER:-$authors <>}" "$(LC_ALL=C date -R)" >changelog
  gzip -9n man/*.1 changelog
  VERSION=$VERSION ARCH=$2 MAINTAINER=${MAINTAINER:-$authors} \
    "$nfpm" package --config "$root/deploy/nfpm.yaml" --target "$work/dist/zkcontroller_${version#v}_$2.deb" >/dev/null
)

prerequisites
version=$(stage program "${native%/*}")
[[ $version != *+devel ]] ||
  die "Go finds no version for this tree; use a git clone (not a linked worktree) or the output of git archive"
[ -z "$tags" ] || grep -qxF "$version" <<<"$tags" || die "the commit has the tag $tags, but the program's version is $version"
ref=$("$native" version | cut -d' ' -f3)
[ -z "$tags" ] || ref=$version

mkdir -p "$work"/dist "$work"/common/{man,completion,deploy}
stage pages "$work/common" "$home/blob/$ref"
cp deploy/{controller.properties,zkcontroller.service} "$work/common/deploy"
chmod -R a+rX "$work/common"
$go test -vet=off -count=1 -run '^TestReferences$' ./internal/tests/repository -packaged "$work/common" >"$work/links" ||
  die "dead links: $(cat "$work/links")"
man_pages "" "Kafka controller for clusters on ZooKeeper"
man_pages zkcontroller "The flags that many commands share" flags
for shell in bash zsh fish; do
  "$native" completion $shell >"$work/common/completion/zkcontroller.$shell"
done

folders=()
for target in $targets; do
  echo "package: $version for $target"
  os=${target%/*} arch=${target#*/}
  name=zkcontroller_${version#v}_${os}_$arch
  cp -R "$work/common" "$work/$name"
  built=$(stage program "$work/$name" "$target")
  # The version of a source archive cannot be read from another platform's program.
  [[ $built == "$version" || ! -e .git ]] || die "the program for $target has the version $built; did the clone change?"
  if [ "$os" = windows ]; then
    python3 -m zipfile --create "$work/dist/$name.zip" "$work/$name"
  else
    tar -C "$work" --owner=0 --group=0 -czf "$work/dist/$name.tar.gz" "$name"
  fi
  if [ "$os" = linux ]; then debian_package "$work/$name" "$arch"; fi
  folders+=("$work/$name")
done
wrappers/python/build.sh "$work/dist" "$version" "${folders[@]}"
JAVADOC='' wrappers/java/build.sh "$work/dist" "$version" "${folders[@]}"
# shellcheck disable=SC2086 # one argument for each target
scripts/package-check.sh "$work/dist" "$version" $targets

sum=sha256sum
command -v $sum >/dev/null || sum="shasum -a 256"
(cd "$work/dist" && $sum zkcontroller[-_]* >SHA256SUMS)
rm -rf dist
mv "$work/dist" dist
ls -1 dist/*
[ -n "${MAINTAINER:-}" ] || echo "package: the packages name no maintainer's address; set MAINTAINER='Name <address>' before you publish them" >&2
