# script_test.go explains the fields, and steps_test.go the steps. The gate plays the first script on real brokers.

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
    zk-down
    pause 13
    zk-up
    check

- name: long-loss-of-the-quorum-then-a-death
  kafka: 2.4.1
  brokers: 2
  chroot: true
  steps: |
    topic orders 1,2 2,1
    write 100
    zk-down
    pause 13
    zk-up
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

# The sessions end a few seconds apart, while every broker still answers. Kafka's controller is cut off too.
- name: the-brokers-lose-zookeeper
  kafka: 3.9.1
  brokers: 3
  steps: |
    topic orders 1,2,3 2,3,1 3,1,2
    set-topic orders min.insync.replicas=2
    traffic
    cut 1,2,3 zk
    pause 30
    mend 1,2,3 zk

# The sessions outlast any time limit that would suit the usual ones. That of broker 1 ends first.
- name: power-failure-with-long-sessions
  kafka: 3.9.1
  brokers: 2
  sessions: [56, 60]
  steps: |
    topic orders 1,2 2,1 1,2
    write 20
    crash 1 2
    kill-controller
    start-controller --take-over
    expire 1 2
    wipe 2
    start 1
    check
    start 2
    check

- name: one-broker-hangs-and-another-restarts
  kafka: 3.9.1
  brokers: 2
  steps: |
    topic orders 1 1,2
    write 30
    hang 2
    kill 1
    start 1
    check
    wake 2

# Broker 1 must have left the ISR before broker 2 dies.
- name: one-broker-hangs-and-another-loses-its-disk
  kafka: 3.9.1
  brokers: 2
  steps: |
    topic orders 1,2 2,1
    write 30
    hang 2
    kill 1
    pause 10
    kill 2
    wipe 1
    start 1
    start 2

# Clients lose the records, but an operator can salvage them from the folder on broker 3.
- name: moved-off-a-dead-broker-and-elected-uncleanly
  kafka: 3.9.1
  brokers: 3
  steps: |
    topic moving 3
    write 100
    kill 3
    move moving 1,2
    pause 1
    set-topic moving unclean.leader.election.enable=true
    settle
    start 3

# The file advertises the address of broker 1.
- name: run-has-the-file-of-a-broker
  kafka: 3.9.1
  brokers: 2
  ownFile: true
  steps: |
    topic orders 1,2 2,1
    set-topic orders min.insync.replicas=2
    write 10
    check
    stop 2
    start 2
    check

# The plan comes while the dead brokers are still registered, and would remove the one that keeps its disk.
- name: a-move-while-all-brokers-are-dead
  kafka: 3.9.1
  brokers: 2
  steps: |
    topic moving 1,2
    write 100
    crash 1 2
    pause 2
    move moving 1
    expire 1 2
    wipe 1
    start 2
    pause 2
    start 1

# The new replicas lose the records under either controller. Broker 1 missed the move, and has the last copy.
- name: an-empty-broker-leads-after-a-move
  kafka: 3.9.1
  brokers: 3
  steps: |
    topic moving 1,2
    write 50
    stop 1
    expire 1
    move moving 2,3
    settle
    stop 3
    expire 3
    stop 2
    wipe 2
    start 2
    start 3
    start 1

# The others are cases of the rule that a broker must show that it reaches ZooKeeper before a replica loses its right to
# lead. Real servers would add little to them, and the run on real servers is long enough.

# Broker 2 is dead when the session of broker 1 ends, and stays registered for more than a third of its timeout.
- name: two-deaths-12-s-apart
  virtual: true
  kafka: 3.9.1
  brokers: 2
  sessions: [18, 18]
  steps: |
    topic orders 1,2 2,1
    traffic
    crash 1
    pause 11
    crash 2
    expire 1 2
    wipe 2
    start 1
    start 2

- name: two-deaths-12-s-apart-with-unequal-sessions
  virtual: true
  kafka: 3.9.1
  brokers: 2
  sessions: [20, 60]
  steps: |
    topic orders 1,2 2,1
    traffic
    crash 1
    pause 12
    crash 2
    expire 1 2
    wipe 2
    start 1
    start 2

# The election renews the session of broker 2, which so outlasts a whole timeout although it is dead.
- name: an-election-in-zookeeper-while-a-failure-waits
  virtual: true
  kafka: 3.9.1
  brokers: 2
  sessions: [6, 18]
  steps: |
    topic orders 1,2 2,1
    traffic
    crash 1 2
    expire 1
    pause 3
    zk-election
    pause 12
    zk-election
    expire 2
    wipe 2
    start 1
    start 2

# They return within moments of each other, and should keep their leaderships.
- name: the-brokers-lose-zookeeper-and-return-one-by-one
  virtual: true
  kafka: 3.9.1
  brokers: 3
  sessions: [6, 18, 30]
  steps: |
    topic orders 1,2,3 2,3,1 3,1,2
    traffic
    hold 1,2,3 zk
    pause 90
    mend 2 zk
    pause 0.3
    mend 3 zk
    pause 0.3
    mend 1 zk

- name: the-brokers-lose-zookeeper-and-run
  virtual: true
  kafka: 2.4.1
  brokers: 3
  steps: |
    topic orders 1,2,3 2,3,1 3,1,2
    traffic
    cut 1,2,3 zk,run
    pause 60
    mend 1,2,3 zk,run

# Only the session of broker 1 ends. The failure waits until the others reach ZooKeeper again.
- name: the-brokers-lose-zookeeper-for-less-than-some-sessions
  virtual: true
  kafka: 3.9.1
  brokers: 3
  sessions: [6, 30, 30]
  steps: |
    topic orders 1,2,3 2,3,1 3,1,2
    traffic
    hold 1,2,3 zk
    pause 15
    mend 2,3 zk
    pause 5
    mend 1 zk

# Broker 1 returns while broker 2 is dead but registered. It says nothing about broker 2, nor about its own failure.
- name: a-broker-returns-while-a-failure-waits
  virtual: true
  kafka: 3.9.1
  brokers: 2
  sessions: [6, 40]
  steps: |
    topic orders 1,2 2,1 1
    traffic
    crash 1 2
    start 1
    expire 2
    wipe 2
    start 2

# Broker 2 lives, so the empty broker 1 must not lead what they share.
- name: an-empty-broker-returns-while-a-failure-waits
  virtual: true
  kafka: 3.9.1
  brokers: 2
  sessions: [6, 30]
  steps: |
    topic orders 1,2 2,1
    write 30
    hang 2
    kill 1
    wipe 1
    start 1
    pause 40
    wake 2

# The election must not choose broker 1, which has gone.
- name: a-preferred-election-while-a-failure-waits
  virtual: true
  kafka: 3.9.1
  brokers: 2
  file: [auto.leader.rebalance.enable=false]
  steps: |
    topic orders 1,2 2,1
    kill 1
    start 1
    settle
    traffic
    hang 2
    kill 1
    prefer
    pause 3
    wake 2
    pause 20
    start 1

- name: an-unclean-election-among-dead-registrations
  virtual: true
  kafka: 3.9.1
  brokers: 2
  sessions: [6, 30]
  file: [unclean.leader.election.enable=true]
  steps: |
    topic orders 1,2
    kill 2
    write 30
    hold 2 1
    start 2
    crash 1 2
    expire 1 2
    mend 2 1
    start 1
    pause 2
    start 2

# The standby finds broker 1 gone, and only dead brokers registered.
- name: a-failover-with-dead-registrations
  virtual: true
  kafka: 3.9.1
  brokers: 3
  sessions: [6, 50, 60]
  standby: true
  steps: |
    topic orders 1,2,3 2,3,1 3,1,2
    traffic
    crash 1 2 3
    kill-controller
    expire 1 2 3
    wipe 3
    start 1
    start 2 3
    start-controller

# Here a registered broker lives, so the standby must handle the failure that it finds.
- name: a-failover-with-a-dead-and-a-living-registration
  virtual: true
  kafka: 3.9.1
  brokers: 3
  sessions: [6, 30, 30]
  standby: true
  steps: |
    topic orders 1,3 2,3 1,2,3
    traffic
    crash 1 2
    kill-controller
    pause 45
    start 1 2
    start-controller

# The one case in which run may act later than Kafka's controller: by a session timeout and a tick.
- name: all-surviving-brokers-hang
  virtual: true
  kafka: 3.9.1
  brokers: 3
  sessions: [18, 18, 18]
  steps: |
    topic orders 1,2,3 2,3,1 3,1,2
    traffic
    hang 2 3
    kill 1
    pause 25
    wake 2 3
    pause 30
    start 1

# A request that waits for ZooKeeper holds one of the broker's eight threads. Broker 3 must go on serving its clients.
- name: many-failures-while-a-broker-lacks-zookeeper
  virtual: true
  kafka: 3.9.1
  brokers: 3
  sessions: [4, 4, 120]
  steps: |
    topic orders 3 1,2
    traffic
    hold 3 zk
    kill 1
    start 1
    kill 2
    start 2
    kill 1
    start 1
    crash-controller
    kill 2
    start 2
    kill 1 2
    pause 20
    start 1 2
    mend 3 zk

# Before protocol 2.4 the plan is in one znode only.
- name: a-move-is-withdrawn-while-the-old-leader-is-silent
  kafka: 2.3.1
  brokers: 3
  steps: |
    topic moving 1,2,3
    write 10
    hold run 1
    move moving 2,3
    pause 1
    hold run zk
    withdraw
    pause 15
    mend run 1,zk

# Kafka's failover elects before it reads the plan, so the empty replica that the plan adds is not elected uncleanly.
- name: a-plan-waits-for-the-first-broker
  virtual: true
  kafka: 3.9.1
  brokers: 2
  file: [unclean.leader.election.enable=true]
  steps: |
    topic moving 1
    write 20
    kill 1 2
    move moving 2,1
    pause 1
    start 2
    pause 5
    start 1

# Broker 2 cannot fetch, and its old log is longer than the leader's. That is no sign that run is unreachable.
- name: a-follower-with-a-longer-log-cannot-fetch
  virtual: true
  kafka: 3.9.1
  brokers: 2
  file: [auto.leader.rebalance.enable=false]
  steps: |
    topic moving 1,2
    kill 1
    write 300
    kill 2
    start 1
    unclean moving
    move moving 1
    pause 1
    start 2
    next
    traffic
    hold 1 2
    move moving 1,2
    pause 60
    mend 1 2

# Broker 2 has received records from broker 1 since it left the ISR, but none since broker 1 fell silent.
- name: a-leader-dies-while-its-follower-catches-up
  virtual: true
  kafka: 2.4.1
  brokers: 3
  sessions: [60, 60, 60]
  steps: |
    topic orders 1,2,3 2,3,1
    traffic
    hold 1 2,3
    pause 36
    mend 1 2,3
    pause 3
    crash 1
    pause 65
    start 1

# Broker 2 is first. If it waited for broker 3, which still runs, the empty broker 1 would lead as the last leader.
- name: an-empty-broker-returns-while-another-lacks-zookeeper
  virtual: true
  kafka: 3.9.1
  brokers: 3
  sessions: [6, 6, 6]
  steps: |
    topic orders 1,2 2,3
    write 20
    cut 3 zk
    kill 1 2
    expire 3
    wipe 1
    start 2 1
    pause 10
    mend 3 zk

# The brokers cannot answer the question for the plan while ZooKeeper is down. That is no reason to give the role up.
- name: zookeeper-goes-down-as-a-plan-arrives
  virtual: true
  kafka: 2.4.1
  brokers: 2
  sessions: [60, 60]
  runSession: 60
  steps: |
    topic moving 1,2
    write 5
    move moving 2,1
    zk-down
    pause 91
    zk-up

# The leader's request is on its way when it wakes.
- name: a-hung-leader-wakes-with-a-follower-to-add
  virtual: true
  kafka: 3.9.1
  brokers: 3
  sessions: [60, 60, 60]
  file: [auto.leader.rebalance.enable=false]
  steps: |
    topic orders 1,2 2,3 3,1
    set-topic orders min.insync.replicas=2
    traffic
    stop 2
    pause 60
    hang 1
    finish 2
    start 2
    pause 62
    wake 1
    hold 1 zk
    pause 16
    mend 1 zk

# The election waits for broker 1 to say what its file allows. The move must end with it, so that broker 3 keeps its folder.
- name: a-late-unclean-election-ends-a-move
  virtual: true
  kafka: 3.9.1
  brokers: 3
  file: [unclean.leader.election.enable=true]
  steps: |
    topic moving 3,1
    kill 1
    write 30
    kill 3
    move moving 1
    pause 1
    start 1
    pause 2
    start 3

# Broker 2 still reaches run, and asks to be alone in the ISR. It would acknowledge records that broker 1 then erases.
- name: a-leader-without-zookeeper-drops-its-follower
  virtual: true
  kafka: 3.9.1
  brokers: 2
  sessions: [60, 60]
  runSession: 60
  steps: |
    topic orders 2,1
    set-topic orders unclean.leader.election.enable=true
    traffic
    crash 1
    cut 2 zk
    expire 2
    start 1
    pause 2
    mend 2 zk

# Broker 1 fails first. If the restart of broker 3 were handled before that, broker 1 would be the whole ISR.
- name: failures-that-have-waited-keep-their-order
  virtual: true
  kafka: 3.9.1
  brokers: 3
  sessions: [6, 30, 6]
  steps: |
    topic orders 3,1
    write 20
    hang 2
    crash 1
    pause 3
    crash 3
    start 3
    wake 2
    pause 1
    check
    wipe 1
    start 1

# If run gave the role up, its successor's failover would elect the empty replica that the move has added.
- name: run-is-cut-off-while-a-failover-would-elect-uncleanly
  virtual: true
  kafka: 3.9.1
  brokers: 2
  steps: |
    topic moving 1
    set-topic moving unclean.leader.election.enable=true
    write 30
    kill 1
    move moving 2
    pause 1
    cut run 2
    pause 60
    mend run 2
    pause 5
    start 1

# Broker 2 catches up while no broker reaches ZooKeeper. The move must not end then, or broker 1 would delete its copy.
- name: a-move-is-ready-while-the-brokers-lack-zookeeper
  virtual: true
  kafka: 3.9.1
  brokers: 2
  sessions: [18, 18]
  steps: |
    topic moving 1
    write 30
    hold 1 2
    move moving 2
    pause 1
    cut 1,2 zk
    mend 1 2
    pause 3
    kill 1 2
    mend 1,2 zk
    wipe 2
    start 1
    pause 2
    start 2

# Broker 2 leads, but is not preferred. Its control plane has one thread, so a request that waits for ZooKeeper there
# would keep it from learning that it leads no more. The cut ends well before its session would.
- name: in-production-a-leader-with-a-control-plane-briefly-loses-zookeeper
  kafka: 3.9.1
  alsoOn: [2.4.1]
  brokers: 2
  sessions: [7, 30]
  file: [auto.leader.rebalance.enable=false]
  sasl: true
  acls: 100
  controlPlane: true
  steps: |
    topic orders 2,1 x4
    move orders 1,2
    settle
    traffic
    cut 2 zk
    pause 1
    prefer
    pause 12
    mend 2 zk

# Broker 2 denies a request before it would read from ZooKeeper, so its answer does not show that broker 1 has failed.
- name: in-production-brokers-with-the-least-rights-lose-zookeeper
  kafka: 3.9.1
  alsoOn: [2.4.1]
  brokers: 2
  sessions: [6, 12]
  sasl: true
  acls: 100
  leastRights: true
  steps: |
    topic orders 1,2 2,1 x2
    traffic
    cut 1,2 zk
    pause 22
    mend 1,2 zk

# Both leaders go on serving. A producer that is told otherwise stops, and knows no other node to ask.
- name: in-production-producers-refresh-while-the-brokers-lack-zookeeper
  kafka: 3.9.1
  alsoOn: [2.4.1]
  brokers: 2
  sessions: [6, 6]
  sasl: true
  acls: 100
  refresh: 2
  steps: |
    topic orders 1,2 2,1
    traffic
    cut 1,2 zk
    pause 25
    mend 1,2 zk

# Broker 1 reads ZooKeeper, and then fails to describe the oldest topic. Broker 2 stays down, since Kafka would not start.
- name: in-production-a-leader-dies-while-the-oldest-topic-has-a-typo
  kafka: 3.9.1
  alsoOn: [2.4.1]
  brokers: 2
  sessions: [8, 6]
  sasl: true
  acls: 100
  typo: true
  steps: |
    topic orders 2,1
    kill 2
    check

# If a denial never counted as a witness, these failovers would wait for ZooKeeper's longest session.
- name: a-broker-with-the-least-rights-crashes
  virtual: true
  kafka: 3.9.1
  brokers: 2
  sasl: true
  acls: 100
  leastRights: true
  steps: |
    topic orders 1,2 2,1
    traffic
    kill 2
    check
    start 2

# The leaders move during the shutdown. It is the new topic of the check that shows a controller that waits.
- name: a-broker-with-the-least-rights-stops
  virtual: true
  kafka: 3.9.1
  brokers: 2
  sasl: true
  acls: 100
  leastRights: true
  steps: |
    topic orders 1,2 2,1
    traffic
    stop 2
    expire 2
    check
    start 2
