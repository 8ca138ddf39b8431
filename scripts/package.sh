#!/usr/bin/env bash
# Builds archives, Debian packages, wheels, Maven artifacts and SHA256SUMS in dist/ (docs/install.md).
# TARGETS selects platforms; MAINTAINER sets that field of the Debian packages; GPG_KEY signs the Maven artifacts.
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022
go=${GO:-go}
targets=${TARGETS:-linux/amd64 linux/arm64 darwin/amd64 darwin/arm64}
nfpm_version=v2.45.2
nfpm=$PWD/.cache/bin/nfpm-$nfpm_version
root=$PWD
export CGO_ENABLED=0 MAINTAINER=${MAINTAINER:-The zkcontroller authors}
unset GOOS GOARCH
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
native=$work/zkcontroller

build() { $go build -trimpath -buildvcs=auto -ldflags='-s -w' -o "$1" ./cmd/zkcontroller; }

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

# licenses prints the licenses of all that is linked into the program.
licenses() {
  local module dir
  {
    echo "Go $($go env GOROOT)"
    $go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{.Dir}}{{end}}{{end}}' ./cmd/zkcontroller | sort -u
  } | while read -r module dir; do
    printf '\n==== %s ====\n\n' "$module"
    find "$dir/" -maxdepth 1 -type f \( -iname 'licen[cs]e*' -o -iname 'notice*' \) -exec cat {} +
  done
}

# debian_package DIR ARCH adapts the files of an archive in place, and packs them.
debian_package() (
  if [ ! -x "$nfpm" ]; then
    echo "package: installing nfpm $nfpm_version into .cache/bin"
    GOBIN=${nfpm%/*} $go install -trimpath github.com/goreleaser/nfpm/v2/cmd/nfpm@$nfpm_version
    mv "${nfpm%/*}/nfpm" "$nfpm"
  fi
  cd "$1"
  cp -R "$root/deploy/debian" .
  sed 's,/usr/local/bin/,/usr/bin/,' "$root/deploy/zkcontroller.service" >deploy/zkcontroller.service
  cat NOTICE LICENSE THIRD_PARTY_LICENSES >copyright
  gzip -9n man/*.1
  # For dpkg, 1.0.0~rc1 comes before 1.0.0, and 1.0.0+3.gabcdef (git describe) after it.
  VERSION=$(sed -E 's/^v//; s/-([0-9]+)-g/+\1.g/; s/-/~/; s/-/./g' <<<"$version") ARCH=$2 \
    "$nfpm" package --config "$root/deploy/nfpm.yaml" --target "$work/dist/zkcontroller_${version#v}_$2.deb" >/dev/null
)

wrappers/java/build.sh key # before the builds, which take minutes
build "$native"
version=$("$native" version | cut -d' ' -f2)
if [[ $version != v* ]]; then
  echo "package: Go finds no version for this tree; use a git clone (not a linked worktree) or the output of git archive" >&2
  exit 1
fi

mkdir -p "$work"/dist "$work"/common/{man,completion,deploy}
cp -R LICENSE NOTICE README.md docs "$work/common"
cp deploy/{controller.properties,zkcontroller.service} "$work/common/deploy"
chmod -R a+rX "$work/common"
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
  GOOS=$os GOARCH=$arch build "$work/$name/zkcontroller"
  GOOS=$os GOARCH=$arch licenses >"$work/$name/THIRD_PARTY_LICENSES"
  tar -C "$work" --owner=0 --group=0 -czf "$work/dist/$name.tar.gz" "$name"
  if [ "$os" = linux ]; then debian_package "$work/$name" "$arch"; fi
  folders+=("$work/$name")
done
wrappers/python/build.sh "$work/dist" "$version" "${folders[@]}"
wrappers/java/build.sh "$work/dist" "$version" "${folders[@]}"

sum=sha256sum
command -v $sum >/dev/null || sum="shasum -a 256"
(cd "$work/dist" && $sum zkcontroller[-_]* >SHA256SUMS)
rm -rf dist
mv "$work/dist" dist
ls -1 dist/*
