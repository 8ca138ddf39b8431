#!/bin/sh
# Starts a cluster, runs steps.sh in it, and stops it. "make demo" builds the program and calls this.
#
#   examples/demo/run.sh              # on the embedded ZooKeeper
#   examples/demo/run.sh HOST:PORT    # on that ZooKeeper, in a new chroot
#
# Exit codes: 0 all steps happened; 1 one did not; 2 a bad address; 3 no answer from it.
set -eu
cd "$(dirname "$0")/../.."

fail() { # EXIT-CODE MESSAGE
  printf 'demo: %s\n' "$2" >&2
  exit "$1"
}

# The user's variables may be meant for another cluster, and their PATH may have another zkcontroller.
zkcontroller() { env -i PATH="$PWD/bin:$PATH" TMPDIR="${TMPDIR:-/tmp}" bin/zkcontroller "$@"; }

check_address() { # HOST:PORT
  case $1 in
    # A path may lie inside the chroot of a real cluster.
    */*) fail 2 "give ZOOKEEPER without a path, as HOST:PORT; the demo makes a chroot of its own" ;;
    "" | *[!][A-Za-z0-9.:,_-]*) fail 2 "give ZOOKEEPER as HOST:PORT, such as localhost:2181, or leave it out for the embedded server" ;;
  esac
  # dev would wait 18 seconds for an answer.
  answer=$(zkcontroller zk stat / --zookeeper "$1" --timeout 4s 2>&1) ||
    fail 3 "cannot use the ZooKeeper at $1; check the address, or leave ZOOKEEPER out for the embedded server
${answer##*zkcontroller: }"
}

say_how_to_delete() {
  echo "The demo's znodes stay in the chroot. To delete them, run:"
  echo "bin/zkcontroller zk delete -R -y $chroot --zookeeper '$server'"
}

if [ $# = 0 ]; then
  echo "The controller and three emulated brokers run on the embedded ZooKeeper."
else
  server=$1
  chroot=/zkcontroller-demo-$(date +%Y%m%d-%H%M%S)-$$
  check_address "$server"
  echo "The controller and three emulated brokers run on $server$chroot."
  set -- --zookeeper "$server$chroot"
  trap say_how_to_delete EXIT
fi
trap 'exit 130' INT TERM

# dev prints its addresses on standard error, which matters only after a failure.
{ errors=$(zkcontroller dev "$@" -- examples/demo/steps.sh 2>&1 >&3); } 3>&1 || {
  printf '%s\n' "${errors#*Ready in*s.}" >&2
  exit 1
}
