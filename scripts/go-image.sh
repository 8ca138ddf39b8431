#!/usr/bin/env bash
# Makes a stand-in for the Go image of the Dockerfile's build stage, from this machine's Go. It has
# the modules as a proxy in a folder, so that it needs no network, and the compiled packages from
# Go's cache, so that it need not compile for minutes. It works on Linux only.
#
#   scripts/go-image.sh NAME
#
# Exit codes: 0 made; 2 usage; 3 it cannot be made (the reason is printed).
set -euo pipefail
cd "$(dirname "$0")/.."
[ $# = 1 ] || { echo "usage: $0 NAME" >&2 && exit 2; }
go=${GO:-go}
if [ ! -x /bin/busybox ] || ldd /bin/busybox >/dev/null 2>&1; then
  echo "go-image: a stand-in needs Linux and a static /bin/busybox (on Debian: make deps); or name a Go image that you have in GO_IMAGE" >&2
  exit 3
fi
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
chmod 755 "$root"
mkdir -p "$root"/{bin,tmp,usr/local/go,proxy,cache}
cp /bin/busybox "$root/bin/sh"

copy() { # FROM TO, with the files' names on standard input
  tar -C "$1" -c -T - | tar -C "$2" -x
}

goroot=$("$go" env GOROOT)
(cd "$goroot" && find -L VERSION go.env bin/go pkg/include pkg/tool src \
  \( -name testdata -o -path src/cmd -o -name '*_test.go' \) -prune -o -type f -print) | copy "$goroot" "$root/usr/local/go"

# A download into an empty cache, from this machine's, leaves exactly the files that a proxy must have.
"$go" mod download
GOPROXY=file://$("$go" env GOMODCACHE)/cache/download GOMODCACHE=$root/modules GOFLAGS=-modcacherw GOSUMDB=off "$go" mod download
mv "$root"/modules/cache/download/* "$root/proxy"
rm -rf "$root/modules"

# The flags are the Dockerfile's. An entry of the cache is a file HASH-d, and a file that names that hash.
cache=$("$go" env GOCACHE)
CGO_ENABLED=0 "$go" list -trimpath -gcflags=all=-dwarf=false -export -deps -f '{{.Export}}' ./cmd/zkcontroller | sed -n "s|^$cache/||p" >"$root/tmp/packages"
(cd "$cache" && sed 's|.*/||; s|-d$||' "$root/tmp/packages" | grep -rlF -f - --include='*-a' .) |
  cat - "$root/tmp/packages" | copy "$cache" "$root/cache"

# The label passes to the build stage, which has no name by which to remove it.
tar -C "$root" -c . | docker import -c "LABEL stand-in=$1" -c 'ENV PATH=/usr/local/go/bin:/bin' \
  -c 'ENV GOPATH=/go GOCACHE=/cache GOPROXY=file:///proxy GOSUMDB=off GOTOOLCHAIN=local' - "$1" >/dev/null
