#!/usr/bin/env bash
# conversations.sh SERVER-COMMAND...: starts the server with the settings that the
# recordings were made with, and runs "zkdiff check" against it.
# ZKDIFF is the built program, PORT the server's port.
set -uo pipefail
port=${PORT:-22181}
dir=$(mktemp -d)
cat >"$dir/zoo.cfg" <<CFG
tickTime=500
dataDir=$dir/data
clientPort=$port
clientPortAddress=127.0.0.1
maxClientCnxns=0
4lw.commands.whitelist=*
admin.enableServer=false
extendedTypesEnabled=true
DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=
CFG
SERVER_JVMFLAGS=-Dznode.container.checkIntervalMs=500 "$@" "$dir/zoo.cfg" >"$dir/server.log" 2>&1 &
server=$!
trap 'kill "$server" 2>/dev/null; wait "$server"; rm -rf "$dir"' EXIT

serving() {
  (exec 3<>"/dev/tcp/127.0.0.1/$port" && printf srvr >&3 && timeout 2 cat <&3) 2>/dev/null | grep -q 'Mode: '
}

until serving; do
  if [ "$SECONDS" -gt 60 ] || ! kill -0 "$server" 2>/dev/null; then
    tail -5 "$dir/server.log"
    echo "the server does not serve on port $port"
    exit 1
  fi
  sleep 0.05
done
cd "$(dirname "$0")/.." && "${ZKDIFF:-./zkdiff}" check -server "127.0.0.1:$port"
