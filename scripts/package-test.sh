#!/usr/bin/env bash
# Installs the Debian package of dist/, runs the unit's command through a broker
# failure, and purges the package. It needs root, but no running systemd.
# It uses loopback only; its three fixed ports start at ZKC_PORT_PACKAGE.
set -euo pipefail
cd "$(dirname "$0")/../dist"
port=${ZKC_PORT_PACKAGE:-22500}
zookeeper=127.0.0.1:$port listener=127.0.0.1:$((port + 1)) admin=127.0.0.1:$((port + 2))
zkc=/usr/bin/zkcontroller
unit=/lib/systemd/system/zkcontroller.service
config=/etc/zkcontroller/controller.properties
uid=61184 # the first that DynamicUser= assigns

fail() { echo "package-test: $*" >&2; exit 1; }

# await PATTERN COMMAND... repeats the command until its output matches.
await() {
  local deadline=$((SECONDS + 60)) out
  until out=$("${@:2}" 2>&1) && grep -Eq "$1" <<<"$out"; do
    ((SECONDS < deadline)) || fail "${*:2} does not print '$1': $out"
    sleep 0.1
  done
}

[ "$(id -u)" = 0 ] || fail "run this as root, on a machine where it may install a package"
if [ -e $zkc ] || [ -e ${config%/*} ]; then fail "zkcontroller is installed, and this test would purge it; use another machine"; fi
work=$(mktemp -d)
cleanup() {
  local code=$?
  { # the shell would report each killed job
    jobs -pr | xargs -r kill -KILL || true
    wait
  } 2>/dev/null
  if [ $code != 0 ]; then
    tail -n 20 "$work"/*.log || true
    dpkg --purge zkcontroller
  fi
  rm -rf "$work"
}
trap cleanup EXIT

sha256sum --check --quiet SHA256SUMS
for file in *; do
  [ "$file" = SHA256SUMS ] || grep -qF " $file" SHA256SUMS || fail "SHA256SUMS lacks $file"
done
deb=$(echo zkcontroller_*_"$(dpkg --print-architecture)".deb)
dpkg --path-include='/usr/share/*' --install "$deb"
files=$(dpkg --listfiles zkcontroller | grep zkcontroller)
[[ $($zkc version) == "zkcontroller v$(cut -d_ -f2 <<<"$deb") "* ]] || fail "$deb contains $($zkc version)"
[ "$(stat -c %U:%a $config)" = root:600 ] || fail "$config is not private to root"
await 'replication-factor' man zkcontroller-topics-create
await zkcontroller bash -c '. /usr/share/bash-completion/completions/zkcontroller && complete -p zkcontroller'
if ! command -v systemd-analyze >/dev/null; then
  echo "package-test: skipped the unit's syntax: systemd-analyze is not installed"
elif ! findings=$(systemd-analyze verify $unit 2>&1) || [[ $findings == *zkcontroller* ]]; then
  fail "$findings"
fi

$zkc zookeeper --listen "$zookeeper" 2>"$work/zookeeper.log" &
await 'serving ZooKeeper' cat "$work/zookeeper.log"
sed -i "s,^zookeeper.connect=.*,zookeeper.connect=$zookeeper,; s,^listeners=.*,listeners=PLAINTEXT://$listener," $config
dpkg --install "$deb"
grep -q "$zookeeper" $config || fail "an upgrade overwrote $config"

# What systemd does for LoadCredential=, DynamicUser= and CapabilityBoundingSet=.
chmod 711 "$work"
IFS=: read -r credential source < <(sed -n 's/^LoadCredential=//p' $unit)
install -o $uid -m 400 "$source" "$work/$credential"
setpriv --reuid $uid --regid $uid --clear-groups --no-new-privs --bounding-set -all \
  env -i -C / CREDENTIALS_DIRECTORY="$work" sh -c "exec $(sed -n 's/^ExecStart=//p' $unit)" 2>"$work/controller.log" &
controller=$!
await '^controller +1000 ' $zkc status --zookeeper "$zookeeper"

$zkc broker --zookeeper "$zookeeper" --ids 1-2 --profile 3.9 --admin "$admin" 2>"$work/brokers.log" &
for id in 1 2; do await "^$id " $zkc status --bootstrap-server "$listener"; done
$zkc topics create --bootstrap-server "$listener" --topic orders --replica-assignment 1:2
await '^orders +0 +1 ' $zkc topics describe --zookeeper "$zookeeper"
$zkc fault kill 1 --admin "$admin"
await '^orders +0 +2 ' $zkc topics describe --zookeeper "$zookeeper"
kill $controller
wait $controller || fail "the controller exited with $? on SIGTERM"

dpkg --remove zkcontroller
[ -e $config ] || fail "remove deleted $config"
dpkg --purge zkcontroller
for file in $files; do
  [ ! -e "$file" ] || fail "purge left $file"
done
echo "package-test: passed"
