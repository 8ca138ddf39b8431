#!/bin/sh
# Fires the controller's five main watchers in turn, and prints the events that follow.
# "make demo" runs this in a new cluster, as in: zkcontroller dev -- examples/demo/steps.sh
set -eu

# Elsewhere, ZKC_ZOOKEEPER could name a cluster that matters.
: "${ZKC_DEV_ADMIN:?this script needs a cluster of its own; run make demo}"

begin() { # TITLE
  step=$1
  printf '\n== %s\n' "$step"
}

fail() { # REASON
  printf 'demo: step "%s" failed: %s\n' "$step" "$1" >&2
  exit 1
}

# Prints a command, and runs it. Its own report would only repeat the command.
run() { # COMMAND
  printf '$ %s\n' "$1"
  report=$(eval "$1" 2>&1) || fail "$report"
}

# Prints the events that contain one of the texts, without their times. An event's later lines are indented.
events() { # TEXT...
  zkcontroller timeline show | awk -v texts="$(IFS='|' && echo "$*")" '
    function finish() {
      for (i = split(texts, text, "|"); i > 0; i--)
        if (index(event, text[i])) { printf "%s", event; break }
      event = ""
    }
    /^[^ ]/ { finish() }
    $1 != "done" { event = event substr($0, 15) "\n" }
    END { finish() }'
}

# Waits until each text is in an event, and gives up after half a minute. Wait for an effect, and not for
# the name of an event: which answer of a broker completes a change depends on their order.
await() { # TEXT...
  tries=0
  for text; do
    until [ -n "$(events "$text")" ]; do
      tries=$((tries + 1))
      [ "$tries" -le 150 ] || fail "the timeline still has no event with \"$text\""
      sleep 0.2
    done
  done
}

show() { # TEXT...
  await "$@"
  events "$@"
}

begin '1. /brokers/topics: create a topic on brokers 1 and 2'
assignment='{"version":1,"partitions":{"0":[1,2]}}'
run "zkcontroller zk create -y /brokers/topics/orders '$assignment'"
show 'NewPartition -> OnlinePartition'

begin '2. /admin/reassign_partitions: reassign it to brokers 3 and 2'
plan='{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[3,2]}]}'
run "zkcontroller zk create -y /admin/reassign_partitions '$plan'"
show '/admin/reassign_partitions was created' '[1,2,3]' 'delete /admin/reassign_partitions'
echo 'Kafka has no zkcontroller_delete_replicas. That znode lets the next controller repeat the StopReplica.'

begin '3. /brokers/ids: kill the leader, and start it again'
run 'zkcontroller fault kill 3'
show 'leader 3 -> 2'
run 'zkcontroller fault start 3'
show 'OfflineReplica -> OnlineReplica' 'ISR [2] -> [2,3]'

begin '4. /isr_change_notification: leaders announce ISR changes after 5 quiet seconds (the linger)'
show 'broker 1 announced' 'broker 2 announced'
show isr_change_0000000000 isr_change_0000000001

begin '5. /admin/delete_topics: delete the topic'
run 'zkcontroller zk create -y /admin/delete_topics/orders'
show 'children of /admin/delete_topics' '2: ReplicaDeletionStarted' '3: ReplicaDeletionStarted' 'delete /brokers/topics/orders'
