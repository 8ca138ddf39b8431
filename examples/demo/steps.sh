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

# Prints the events of one name that contain a text, without their times. An event's later lines are indented.
events() { # NAME TEXT
  zkcontroller timeline show --event "$1" 2>/dev/null | awk -v text="$2" '
    function finish() { if (index(event, text)) printf "%s", event; event = "" }
    /^[^ ]/ { finish() }
    $1 != "==" && $1 != "done" { event = event substr($0, 15) "\n" }
    END { finish() }'
}

# Waits for such an event, for at least 30 seconds.
await() { # NAME TEXT
  tries=0
  until [ -n "$(events "$1" "$2")" ]; do
    tries=$((tries + 1))
    [ "$tries" -le 150 ] || fail "no event $1 with \"$2\" came within 30 seconds"
    sleep 0.2
  done
}

show() { # NAME TEXT
  await "$@"
  events "$@"
}

begin '1. /brokers/topics: create a topic on brokers 1 and 2'
assignment='{"version":1,"partitions":{"0":[1,2]}}'
run "zkcontroller zk create -y /brokers/topics/orders '$assignment'"
show TopicChange OnlinePartition

begin '2. /admin/reassign_partitions: reassign it to brokers 3 and 2'
plan='{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[3,2]}]}'
run "zkcontroller zk create -y /admin/reassign_partitions '$plan'"
show ZkPartitionReassignment NewReplica
await PartitionReassignmentIsrChange 'leader 1 -> 3'
events IsrChange 'leader 1' # missing if broker 1 was replaced before ZooKeeper's answer reached it
events PartitionReassignmentIsrChange 'leader 1 -> 3'
show LeaderAndIsrResponseReceived 'delete /admin/reassign_partitions'

begin '3. /brokers/ids: kill the leader, and start it again'
run 'zkcontroller fault kill 3'
show BrokerChange 'leader 3 -> 2'
run 'zkcontroller fault start 3'
show BrokerChange 'OfflineReplica -> OnlineReplica'
show IsrChange 'leader 2'

begin '4. /isr_change_notification: wait until the leaders announce their ISR changes'
echo 'Each leader collects its changes until 5 seconds pass without one (the linger).'
show IsrAnnouncement 'broker 1'
show IsrAnnouncement 'broker 2'
await IsrChangeNotification isr_change_0000000001 # the second announcement
show IsrChangeNotification isr_change_0

begin '5. /admin/delete_topics: delete the topic'
run 'zkcontroller zk create -y /admin/delete_topics/orders'
show TopicDeletion ReplicaDeletionStarted
await TopicDeletionStopReplicaResponseReceived 'delete /brokers/topics/orders'
show TopicDeletionStopReplicaResponseReceived ReplicaDeletionSuccessful
