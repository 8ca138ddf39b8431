# script_test.go explains the fields, and play_test.go the steps. The gate plays the first script on real brokers.

# The controller is back long before any JVM, and the second broker has lost its disk.
- name: power-failure-then-an-empty-broker
  kafka: 3.9.1
  brokers: 2
  steps: |
    topic orders 1,2 2,1 1,2
    write 100
    power-off
    wipe 2
    power-on
    start-controller
    start 1
    check
    start 2
    check

- name: power-failure-and-the-controller-comes-last
  kafka: 2.4.1
  brokers: 2
  chroot: true
  steps: |
    topic orders 1,2 2,1 1,2
    write 100
    power-off
    power-on
    start 2
    check
    start-controller --take-over
    start 1
    check

# Kafka's controller dies with the brokers. Ours sees their sessions end, the one of broker 3 last.
- name: power-failure-of-the-brokers-alone
  kafka: 3.9.1
  brokers: 3
  steps: |
    topic orders 1,2,3 2,3,1 3,1,2
    write 100
    kill 1 2 3
    wipe 3
    start 1
    check
    start 2 3
    check

# Only broker 2 has all records, so the partition must stay offline until it is back.
- name: unclean-elections-are-off-on-each-broker
  kafka: 3.9.1
  brokers: 2
  file: [unclean.leader.election.enable=true]
  steps: |
    set-brokers unclean.leader.election.enable=false
    topic orders 2,1
    write 10
    kill 1
    write 30
    kill 2
    start 1
    take-over
    check
    start 2
    check

- name: unclean-elections-are-turned-off-later
  kafka: 2.4.1
  brokers: 3
  file: [unclean.leader.election.enable=true]
  steps: |
    topic orders 2,3
    write 10
    set-brokers unclean.leader.election.enable=false
    kill 3
    write 30
    kill 2
    start 3
    check
    start 2
    check

- name: deposed-at-the-end-of-a-move
  kafka: 3.9.1
  brokers: 2
  steps: |
    topic orders 1,2
    topic moving 1 x40
    write 5
    move moving 2
    await-move moving
    depose
    check

- name: handed-back-at-the-end-of-a-move
  kafka: 3.9.1
  brokers: 2
  steps: |
    topic orders 1,2
    topic moving 1 x40
    write 5
    move moving 2
    await-move moving
    hand-back
    check

- name: crashed-at-the-end-of-a-move
  slower: Kafka's controller comes next and ends each move that is ready before it serves, and ours leaves more of them ready
  kafka: 2.4.1
  brokers: 2
  steps: |
    topic orders 1,2
    topic moving 1 x40
    write 5
    move moving 2
    await-move moving
    crash-controller
    check

# Nothing is written to ZooKeeper between its elections and the controlled shutdown.
- name: elections-in-an-idle-cluster
  kafka: 3.9.1
  brokers: 2
  steps: |
    topic orders 2,1 x30
    zk-election
    pause 3
    zk-election
    pause 3
    stop 2
    check

- name: long-loss-of-the-quorum
  kafka: 3.9.1
  brokers: 2
  steps: |
    topic orders 1,2 2,1
    traffic
    zk-outage
    check

- name: long-loss-of-the-quorum-then-a-death
  kafka: 2.4.1
  brokers: 2
  chroot: true
  steps: |
    topic orders 1,2 2,1
    write 100
    zk-outage
    check
    kill 2
    check

# Kafka's controller may be unable to work again if it was deposed while it took replicas offline.
- name: take-over-during-a-deletion
  kafka: 3.9.1
  brokers: 2
  steps: |
    topic orders 1,2 2,1
    topic doomed 1,2 x17
    topic later 1,2 x3
    delete doomed
    take-over
    check
    settle
    stop 2
    check
    hand-back
    check
    delete later
    start 2
    check

- name: clients-have-their-own-listener
  kafka: 3.9.1
  brokers: 2
  listeners: true
  steps: |
    topic orders 1,2 2,1
    traffic
    take-over
    check
    kill 2
    check

- name: rolling-restart
  kafka: 3.9.1
  brokers: 3
  steps: |
    topic orders 1,2,3 2,3,1 3,1,2 x10
    traffic
    stop 3
    check
    start 3
    settle
    stop 2
    check
    start 2
    settle
    stop 1
    check
    start 1

# The move ends while the broker that loses its replicas is down.
- name: a-broker-misses-the-end-of-a-move
  kafka: 3.9.1
  brokers: 3
  steps: |
    topic orders 1,2,3
    topic moving 3,1 x5
    write 20
    kill 3
    check
    move moving 2,1
    settle
    start 3
    check
