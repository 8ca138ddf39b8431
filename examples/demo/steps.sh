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

say() { # LINE...
  printf '%s\n' "$@"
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

all=false

# Prints the events that contain one of the texts, without their times. An event's later lines are indented.
events() { # TEXT...
  zkcontroller timeline show --all="$all" | awk -v texts="$(IFS='|' && echo "$*")" '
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

# Prints the time from the first event that contains one text to the first that contains another.
seconds_between() { # TEXT TEXT
  TZ=UTC zkcontroller timeline show --all | awk -v first="$1" -v second="$2" '
    /^[0-9]/ { split($1, clock, ":"); now = clock[1] * 3600 + clock[2] * 60 + clock[3] }
    from == "" && index($0, first) { from = now }
    to == "" && index($0, second) { to = now }
    END { day = 86400; printf "%.1f", (to - from + day) % day }' # midnight may lie between them
}

say "A topic's messages are divided into partitions, and each partition has replicas on several brokers." \
  'One replica is the leader, and with those that keep up it forms the in-sync replicas (ISR).' \
  "The controller elects the leaders. It raises a partition's epoch with each of its changes, so that" \
  'brokers can refuse outdated requests. It watches entries in ZooKeeper (znodes), and each step fires' \
  "the watcher on the path in its title. Events with a number are the controller's, and those with a dash" \
  "the brokers'. Routine events are left out. A word in parentheses, such as (new), quotes the events below."

begin '1. /brokers/topics: create a topic on brokers 1 and 2'
say 'The controller makes broker 1 the first leader (new) of the partition orders-0. LeaderAndIsr gives' \
  'the replicas their roles, and UpdateMetadata tells all brokers where to send clients.'
assignment='{"version":1,"partitions":{"0":[1,2]}}'
run "zkcontroller zk create -y /brokers/topics/orders '$assignment'"
show 'NewPartition -> OnlinePartition'

begin '2. /admin/reassign_partitions: reassign it to brokers 3 and 2'
say 'First the controller stores the new and the old replicas together, as [3,2,1]. Leader and ISR stay, so' \
  'it only raises the epoch (epoch-bump), which makes the brokers act on the new replica on broker 3.'
plan='{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[3,2]}]}'
run "zkcontroller zk create -y /admin/reassign_partitions '$plan'"
show '/admin/reassign_partitions was created'
say "Broker 3 catches up, so the leader itself adds it to the ISR in the partition's state znode (leader)." \
  'The controller watches that znode during a reassignment, and only now elects broker 3 (reassign).' \
  'It stops replica 1, takes it out of the ISR (replica-offline), and already counts it as deleted.'
# On a busy machine, the leader can get the controller's reaction before ZooKeeper's answer. Its line is then
# an IsrProposal instead of an IsrChange, and only --all lists that.
(all=true && show '-  Isr' 'leader 1 -> 3')
say 'Last, the controller stores only [3,2], and a second StopReplica makes broker 1 delete its data. For its' \
  'successor, the controller notes that request in zkcontroller_delete_replicas, a znode that Kafka lacks.'
show 'delete /admin/reassign_partitions'

begin '3. /brokers/ids: kill the leader, and start it again'
say "The dead broker's znode disappears. The partition has lost its leader (offline), so the controller" \
  'elects broker 2 from the ISR. Broker 3 returns as a follower, catches up, and rejoins the ISR.'
run 'zkcontroller fault kill 3'
show 'leader 3 -> 2'
run 'zkcontroller fault start 3'
show 'OfflineReplica -> OnlineReplica' 'ISR [2] -> [2,3]'

begin '4. /isr_change_notification: wait for the leaders to announce their ISR changes'
say 'Before Kafka 2.7, as here, a leader announces its own ISR changes in batches: after 5 quiet seconds' \
  '(the linger), or after the max delay of 60 seconds since its last batch. The controller then sends the' \
  'current ISR to all brokers, and deletes the announcement. A leader checks its batch every 2.5 seconds.'
show 'broker 1 announced' 'broker 2 announced' isr_change_0000000000 isr_change_0000000001
wait1=$(seconds_between '-  Isr' 'broker 1 announced')
wait2=$(seconds_between 'ISR [2] -> [2,3]' 'broker 2 announced')
say "Broker 1 waited $wait1 seconds to announce its change of step 2, and broker 2 waited $wait2 for that of step 3."

begin '5. /admin/delete_topics: delete the topic'
say 'The controller takes the replicas offline in turn, which leaves no leader. An ISR always keeps its' \
  "last member. When both brokers have deleted their replicas, the controller deletes the topic's znodes."
run 'zkcontroller zk create -y /admin/delete_topics/orders'
show 'children of /admin/delete_topics' '2: ReplicaDeletionStarted' '3: ReplicaDeletionStarted' 'delete /brokers/topics/orders'

say '' 'All five watchers have fired. To open a dashboard on a topic of 3 partitions with 2 replicas each, run:' \
  'bin/zkcontroller dev --topic orders:3:2 --open'
