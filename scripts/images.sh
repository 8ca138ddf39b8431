#!/usr/bin/env bash
# Prints the name of a container image of Apache ZooKeeper: zookeeper:3.9 if it is
# here or can be pulled. Where no registry answers, it makes a stand-in under a name
# of its own from the jars of scripts/jars.sh, with the same variables, paths and
# commands as far as they are used here.
#
#   scripts/images.sh              # making the stand-in needs Linux, a JDK, Maven and BusyBox
#   scripts/images.sh --no-build   # takes a stand-in only if it exists
#
# Exit codes: 0 there; 2 usage; 3 it cannot be had (the reason is printed).
set -euo pipefail
cd "$(dirname "$0")/.."
[[ $# = 0 || $* = --no-build ]] || { echo "usage: $0 [--no-build]" >&2 && exit 2; }
jars=${ZKC_JARS:-$PWD/.cache/jars}
official=zookeeper:3.9
# The tag changes with this script, so that an older stand-in is not taken for this one.
image=zkcontroller-zookeeper-stand-in:3.9-$(cksum <scripts/images.sh | cut -d ' ' -f 1)
fail() {
  echo "images: there is no stand-in for $official: $*" >&2
  exit 3
}
have() { docker image inspect "$1" >/dev/null 2>&1; }

if have $official || reason=$(docker pull -q $official 2>&1); then
  echo $official
  exit
fi
echo "images: cannot pull $official: $reason" >&2
if have "$image"; then
  echo "images: using the stand-in $image" >&2
  echo "$image"
  exit
fi

[ $# = 0 ] || fail "scripts/images.sh makes one"
[ "$(uname -s)" = Linux ] || fail "it can be made only on Linux"
scripts/jars.sh "$jars" zk-3.9.5 || fail "the jars of ZooKeeper are missing"
lib=$jars/zk-3.9.5
command -v jlink >/dev/null || fail "jlink is missing; install JDK 25"
[ -x /bin/busybox ] || fail "/bin/busybox is missing (on Debian: make deps)"
ldd /bin/busybox >/dev/null 2>&1 && fail "/bin/busybox is not static (Debian: busybox-static)"

root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
runtime=$jars/.runtime
if [ ! -e "$runtime/.ok" ]; then
  rm -rf "$runtime"
  jlink --add-modules java.base,java.logging,java.management,java.naming,java.security.jgss,java.security.sasl,java.xml,jdk.crypto.ec,jdk.management,jdk.unsupported \
    --strip-java-debug-attributes --no-header-files --no-man-pages --output "$runtime" >&2
  touch "$runtime/.ok"
fi
mkdir -p "$root"/{bin,etc,tmp,conf,data,datalog,opt/java,opt/zookeeper/bin,opt/zookeeper/lib}
cp -a "$runtime" "$root/opt/java/runtime"
cp "$lib"/*.jar "$root/opt/zookeeper/lib/"
# The runtime's own libraries, with the path that each has on this machine.
ldd "$runtime/bin/java" "$runtime/lib/server/libjvm.so" "$runtime"/lib/lib{nio,net,management}.so 2>/dev/null |
  grep -o '/[^ ]*\.so[^ ]*' | sort -u | while read -r file; do
  case $file in "$runtime"/*) continue ;; esac
  [ -e "$file" ] || continue
  mkdir -p "$root$(dirname "$file")"
  cp -Ln "$file" "$root$file"
done
cp /bin/busybox "$root/bin/busybox"
for name in $(/bin/busybox --list); do
  [ "$name" = busybox ] || ln -s busybox "$root/bin/$name"
done
echo 'root:x:0:0:root:/root:/bin/sh' >"$root/etc/passwd"
echo 'hosts: files dns' >"$root/etc/nsswitch.conf"
cat >"$root/entrypoint.sh" <<'SH'
#!/bin/sh
set -ef
if [ ! -e /conf/zoo.cfg ]; then
  cat >/conf/zoo.cfg <<CFG
dataDir=/data
dataLogDir=/datalog
tickTime=${ZOO_TICK_TIME:-2000}
initLimit=${ZOO_INIT_LIMIT:-5}
syncLimit=${ZOO_SYNC_LIMIT:-2}
maxClientCnxns=${ZOO_MAX_CLIENT_CNXNS:-60}
standaloneEnabled=${ZOO_STANDALONE_ENABLED:-true}
admin.enableServer=false
4lw.commands.whitelist=${ZOO_4LW_COMMANDS_WHITELIST:-srvr}
CFG
  for line in ${ZOO_SERVERS:-server.1=localhost:2888:3888;2181} $ZOO_CFG_EXTRA; do echo "$line" >>/conf/zoo.cfg; done
fi
[ -e /data/myid ] || echo "${ZOO_MY_ID:-1}" >/data/myid
exec "$@"
SH
cat >"$root/opt/zookeeper/bin/zkServer.sh" <<'SH'
#!/bin/sh
[ "$1" = start-foreground ] || { echo "usage: zkServer.sh start-foreground" >&2; exit 2; }
exec java -Xmx"${ZK_SERVER_HEAP:-256}m" -XX:+UseSerialGC $JVMFLAGS $SERVER_JVMFLAGS \
  -cp '/opt/zookeeper/lib/*' org.apache.zookeeper.server.quorum.QuorumPeerMain /conf/zoo.cfg
SH
cat >"$root/opt/zookeeper/bin/zkCli.sh" <<'SH'
#!/bin/sh
exec java -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=off $CLIENT_JVMFLAGS $JVMFLAGS \
  -cp '/opt/zookeeper/lib/*' org.apache.zookeeper.ZooKeeperMain "$@"
SH
chmod 755 "$root/entrypoint.sh" "$root"/opt/zookeeper/bin/*.sh "$root"
chmod 1777 "$root/tmp"
tar -C "$root" -c . | docker import \
  -c 'ENV PATH=/opt/zookeeper/bin:/opt/java/runtime/bin:/bin' \
  -c 'ENTRYPOINT ["/entrypoint.sh"]' -c 'CMD ["zkServer.sh","start-foreground"]' \
  -c 'EXPOSE 2181 2888 3888' -c 'VOLUME ["/data","/datalog"]' - "$image" >/dev/null
echo "images: made the stand-in $image from the jars of $(basename "$lib")" >&2
echo "$image"
