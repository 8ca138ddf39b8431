# The guard against lost disks. guard_steps_test.go has the steps that these scripts add to those of scripts.yaml.
# Those that are not virtual are also played on real 2.4.1 and 3.9.1, and the gate plays the first on 3.9.1.
# A script whose name begins with "saves" must end with every record readable. "topic" writes one record.
# Scripts without the guard are here if they expect something that a comparison with Kafka's controller cannot show.

- name: saves-all-when-the-empty-broker-starts-first-after-a-power-failure
  kafka: 3.9.1
  brokers: 2
  sessions: [6, 6]
  runSession: 6
  guard: true
  steps: |
    topic orders 1,2 2,1 1,2
    write 100
    power-off
    wipe 2
    power-on
    start-controller
    await-role
    start 2
    expect orders -1 1
    expect-log 1 broker 2 has no folder for it, and the records are on broker 1
    expect-no-folder orders 2
    start 1
    expect-records orders 2 303

# The brokers may win the role while "run" restarts, so they are stopped meanwhile.
- name: the-last-in-sync-is-empty-and-run-restarts
  kafka: 3.9.1
  brokers: 2
  guard: true
  steps: |
    topic orders 1,2
    write 50
    kill 2
    expect orders 1 1
    write 10
    kill 1
    wipe 1
    start 1 2
    expect-log 1 broker 1 was the last in sync and has no folder for it, and there are records on broker 2
    expect orders -1 none
    expect-records orders 2 51
    crash 1 2
    kill-controller
    start-controller
    await-role
    start 1 2
    expect-log 1 its ISR is empty, broker 1 has no folder for it, and there are records on broker 2
    pause 2
    expect orders -1 none
    expect-no-folder orders 1
    expect-records orders 2 51
    unclean orders
    expect orders 2 1,2
    expect-records orders 1 51

# The new instance takes the role from the old one, so no broker has it in between.
- name: the-last-in-sync-is-empty-and-run-restarts-beside-running-brokers
  kafka: 3.9.1
  brokers: 2
  runSession: 20
  guard: true
  steps: |
    topic orders 1,2
    write 50
    kill 2
    expect orders 1 1
    kill 1
    wipe 1
    start 1 2
    expect-log 1 there are records on broker 2
    kill-controller
    start-controller --take-over
    await-role
    expect-log 1 there are records on broker 2
    pause 2
    expect orders -1 none
    expect-no-folder orders 1
    expect-records orders 2 51
    unclean orders
    expect orders 2 1,2

- name: an-empty-folder-starts-empty-on-purpose
  kafka: 3.9.1
  brokers: 2
  guard: true
  steps: |
    topic orders 1,2
    write 50
    kill 2
    expect orders 1 1
    kill 1
    wipe 1
    start 2
    start 1
    expect-log 1 create the empty folder orders-0 in a log directory of broker 1 and restart it
    kill 1
    make-folder orders 1
    start 1
    expect orders 1 1,2
    expect-records orders 2 0

- name: without-the-guard-the-empty-broker-erases-the-other
  virtual: true
  kafka: 3.9.1
  brokers: 2
  onlyRun: true
  steps: |
    topic orders 1,2 2,1
    write 100
    kill 1 2
    wipe 2
    start 2
    start 1
    expect orders 2 1,2
    expect-records orders 1 0

- name: saves-all-when-an-empty-follower-returns
  virtual: true
  kafka: 2.4.1
  brokers: 2
  guard: true
  steps: |
    topic orders 1,2
    write 20
    kill 2
    wipe 2
    start 2
    expect orders 1 1,2
    expect-records orders 2 21
    expect-log 1 it has no folder for 1 of its 1 replica (orders-0)

# Kafka's failover would leave the member with the highest id.
- name: saves-all-since-the-empty-member-leaves-the-isr-first
  virtual: true
  kafka: 3.9.1
  brokers: 3
  guard: true
  onlyRun: true
  steps: |
    topic orders 1,2,3
    write 20
    kill-controller
    kill 1 2 3
    wipe 3
    start 3
    start-controller
    await-role
    expect orders -1 1,2
    start 1
    expect orders 1 1,3
    start 2

- name: saves-all-when-a-failover-finds-an-empty-leader
  virtual: true
  kafka: 2.2
  brokers: 2
  guard: true
  onlyRun: true
  steps: |
    topic orders 1,2
    write 20
    kill-controller
    kill 1
    wipe 1
    start 1
    start-controller
    expect orders 2 1,2

- name: saves-all-since-no-unclean-election-chooses-the-empty-replica
  virtual: true
  kafka: 3.9.1
  brokers: 3
  file: [unclean.leader.election.enable=true]
  guard: true
  steps: |
    topic orders 1,2
    write 20
    kill 1
    kill 2
    wipe 1
    start 1
    unclean orders
    pause 5
    expect orders -1 2
    expect-no-folder orders 1
    start 2

- name: an-allowed-unclean-election-chooses-the-replica-with-records
  virtual: true
  kafka: 3.9.1
  brokers: 3
  guard: true
  steps: |
    topic orders 1,2
    write 20
    kill 2
    kill 1
    set-topic orders unclean.leader.election.enable=true
    wipe 1
    start 1
    start 2
    expect orders 2 1,2
    expect-records orders 1 21

# Broker 2 has its disk, but does not answer. It keeps its place, and only its own partition waits.
- name: saves-all-and-silence-delays-only-that-broker
  virtual: true
  kafka: 3.9.1
  brokers: 3
  guard: true
  steps: |
    topic orders 2,1
    topic other 3
    kill 1
    kill 2
    set-topic orders unclean.leader.election.enable=true
    hang 2
    start 2
    start 1
    kill 3
    start 3
    expect other 3 3
    expect-log 1 it has not answered DescribeLogDirs
    unclean orders
    pause 2
    expect orders -1 2
    wake 2
    expect orders 2 1,2

# Until broker 1 answers, the ISR must not shrink to it.
- name: saves-all-when-a-silent-leader-turns-out-to-be-empty
  virtual: true
  kafka: 3.9.1
  brokers: 3
  guard: true
  onlyRun: true
  steps: |
    topic orders 1,2
    write 20
    kill-controller
    kill 1 2
    wipe 1
    hang 1
    start 1
    start-controller
    await-role
    pause 20
    expect orders 1 1,2
    wake 1
    expect orders -1 2
    start 2

- name: saves-all-and-a-silent-leader-keeps-leading
  virtual: true
  kafka: 3.9.1
  brokers: 3
  guard: true
  onlyRun: true
  steps: |
    topic orders 1,2
    kill-controller
    kill 2
    hold run 1
    start-controller
    await-role
    pause 5
    expect orders 1 1,2
    mend run 1
    expect orders 1 1
    start 2

- name: the-only-replica-starts-empty
  virtual: true
  kafka: 3.9.1
  brokers: 2
  guard: true
  steps: |
    topic orders 1
    kill 1
    wipe 1
    start 1
    expect orders 1 1
    expect-log 1 partitions start empty

# While broker 2 is down or silent, it may have records.
- name: an-idle-partition-starts-empty-once-all-others-have-said-so
  virtual: true
  kafka: 3.9.1
  brokers: 3
  guard: true
  steps: |
    idle orders 1,2
    expect orders 1 1,2
    kill 2
    kill 1
    wipe 1
    start 1
    expect-log 1 there may be records on broker 2
    hang 2
    start 2
    pause 20
    expect orders -1 1
    wake 2
    expect orders 1 1,2

- name: all-replicas-have-lost-their-disks
  virtual: true
  kafka: 2.4.1
  brokers: 2
  guard: true
  steps: |
    topic orders 1,2
    kill 1 2
    wipe 1
    wipe 2
    start 1 2
    expect orders 2 1,2

# Brokers that keep their records in memory return like this.
- name: empty-brokers-return-one-by-one-and-run-restarts-in-between
  virtual: true
  kafka: 3.9.1
  brokers: 2
  guard: true
  onlyRun: true
  steps: |
    topic orders 1,2
    kill 2
    expect orders 1 1
    kill 1
    wipe 1
    wipe 2
    start 1
    expect-log 1 there may be records on broker 2
    expect orders -1 1
    crash-controller
    await-role
    start 2
    expect orders 1 1,2

- name: tiered-storage-counts-as-records
  virtual: true
  kafka: 3.9.1
  brokers: 3
  guard: true
  steps: |
    idle orders 1,2
    expect orders 1 1,2
    kill 2
    kill 1
    set-topic orders remote.storage.enable=true
    wipe 1
    start 1 2
    expect-log 1 there are records on broker 2
    expect orders -1 none
    set-topic orders remote.storage.enable=false
    unclean orders
    expect orders 2 1,2

# Broker 1 dies before it learns of the topic, so it looks like one that has lost its disk.
- name: saves-all-when-a-folder-was-never-created
  virtual: true
  kafka: 3.9.1
  brokers: 3
  guard: true
  steps: |
    topic other 3
    crash 1
    idle orders 1,2
    expect orders 1 1,2
    kill 2
    pause 1
    start 1
    expect orders -1 2
    start 2
    expect orders 2 1,2

- name: a-topic-is-deleted-although-its-partition-waits
  virtual: true
  kafka: 3.9.1
  brokers: 3
  guard: true
  steps: |
    topic doomed 1,2
    topic doomed2 1,2
    topic other 3
    kill 2
    kill 1
    delete doomed
    wipe 1
    start 1 2
    expect-log 1 there are records on broker 2
    delete doomed2

# All of the target is in the ISR, so the move would end and delete the only copy.
- name: a-move-to-the-empty-replica-deletes-nothing
  virtual: true
  kafka: 3.9.1
  brokers: 3
  guard: true
  steps: |
    topic moving 1,2
    write 20
    kill 2
    kill 1
    wipe 1
    start 2
    move moving 1
    pause 2
    start 1
    pause 5
    expect-records moving 2 21
    unclean moving
    expect moving 1 1
    expect-records moving 1 21

- name: saves-all-when-one-of-two-directories-is-lost
  virtual: true
  kafka: 3.9.1
  brokers: 2
  guard: true
  secondDir: true
  steps: |
    topic orders 1,2
    topic other 1,2
    write 20
    kill 1 2
    lose 2 1
    start 2
    expect orders -1 1
    expect other 2 2
    start 1

# Broker 2 lists no replica either, but its failed directory may hold one.
- name: a-failed-directory-counts-as-records
  virtual: true
  kafka: 3.9.1
  brokers: 3
  guard: true
  secondDir: true
  steps: |
    topic orders 1,2
    write 20
    kill 2
    kill 1
    lose 1
    break-dir 2
    start 2
    start 1
    expect-log 1 there may be records on broker 2
    pause 20
    expect orders -1 none
    kill 2
    mend-dir 2
    start 2
    expect-log 1 there are records on broker 2
    unclean orders
    expect-records orders 1 21

- name: the-empty-isr-outlasts-a-stop-of-run
  kafka: 3.9.1
  brokers: 2
  guard: true
  steps: |
    topic orders 1,2
    write 20
    kill 2
    expect orders 1 1
    write 10
    kill 1
    wipe 1
    start 1 2
    expect orders -1 none
    hand-back
    expect-role broker
    expect-log 0 leaving the role
    pause 3
    expect orders -1 none
    expect-records orders 2 21
    kill 1
    expect-role broker
    pause 2
    unclean orders
    expect orders 2 2
    start 1
    expect-records orders 1 21

- name: the-empty-isr-outlasts-a-crash-of-run
  virtual: true
  kafka: 3.9.1
  brokers: 2
  guard: true
  steps: |
    topic orders 1,2
    write 20
    kill 2
    expect orders 1 1
    write 10
    kill 1
    wipe 1
    start 1 2
    expect orders -1 none
    kill-controller
    expect-role broker
    pause 3
    expect orders -1 none
    expect-records orders 2 21
    kill 1
    expect-role broker
    pause 2
    unclean orders
    expect orders 2 2
    start 1
    expect-records orders 1 21

# The empty ISR protects the partition, so nothing speaks against yielding to a broker.
- name: run-yields-over-a-broken-link-once-the-isr-is-empty
  virtual: true
  kafka: 3.9.1
  brokers: 2
  guard: true
  steps: |
    topic orders 1,2
    write 20
    kill 2
    expect orders 1 1
    write 10
    kill 1
    wipe 1
    start 1 2
    expect orders -1 none
    cut run 1,2
    pause 60
    expect-role broker
    expect orders -1 none
    expect-records orders 2 21
    kill 1
    expect-role broker
    pause 2
    unclean orders
    expect orders 2 2
    start 1
    expect-records orders 1 21

# As the controller, broker 1 would make an unclean election, and choose itself.
- name: run-keeps-the-role-despite-the-empty-isr-if-a-broker-allows-unclean-elections
  virtual: true
  kafka: 3.9.1
  brokers: 2
  guard: true
  steps: |
    topic orders 1,2
    set-brokers unclean.leader.election.enable=true 1
    write 20
    kill 2
    expect orders 1 1
    kill 1
    wipe 1
    start 1 2
    expect orders -1 none
    cut run 1,2
    pause 60
    expect-role run
    expect-log 1 a successor would elect an empty replica of orders-0
    mend run 1,2
    pause 10
    unclean orders
    expect-records orders 1 21

- name: run-keeps-the-role-for-that-reason-while-the-intact-replica-is-down
  virtual: true
  kafka: 3.9.1
  brokers: 2
  guard: true
  steps: |
    topic orders 1,2
    set-brokers unclean.leader.election.enable=true 1
    write 20
    kill 2
    expect orders 1 1
    kill 1
    wipe 1
    start 1 2
    expect orders -1 none
    kill 2
    pause 30
    cut run 1
    pause 90
    expect-role run
    mend run 1
    pause 10
    start 2
    unclean orders
    expect-records orders 1 21

- name: run-keeps-the-role-for-that-reason-while-the-empty-broker-has-not-answered
  virtual: true
  kafka: 3.9.1
  brokers: 2
  guard: true
  steps: |
    topic orders 1,2
    set-brokers unclean.leader.election.enable=true 1
    write 20
    kill 2
    expect orders 1 1
    kill 1
    wipe 1
    start 1 2
    expect orders -1 none
    kill 1
    pause 30
    cut run 1,2
    start 1
    pause 120
    expect-role run
    mend run 1,2
    pause 10
    unclean orders
    expect-records orders 1 21

- name: saves-all-when-the-disk-is-mounted-again
  kafka: 3.9.1
  brokers: 2
  guard: true
  steps: |
    topic orders 1,2
    write 20
    kill 2
    expect orders 1 1
    write 10
    kill 1
    unmount 1
    start 2
    start 1
    expect orders -1 none
    expect-log 1 if broker 1 still has its disk, mount it and restart the broker, which loses nothing
    kill 1
    mount 1
    start 1
    expect orders 1 1,2
    expect-log 0 unclean=true
    expect-records orders 2 31

# The new controller does not know which member was the last.
- name: saves-all-by-an-unclean-election-when-the-disk-returns-to-another-run
  virtual: true
  kafka: 3.9.1
  brokers: 2
  guard: true
  onlyRun: true
  steps: |
    topic orders 1,2
    write 20
    kill 2
    expect orders 1 1
    write 10
    kill 1
    unmount 1
    start 1 2
    expect orders -1 none
    crash-controller
    expect-log 1 mount it and restart the broker, then run zkcontroller elect unclean
    kill 1
    mount 1
    start 1
    pause 3
    expect orders -1 none
    unclean orders
    expect-records orders 2 31

# Nothing is left to save, although the new controller does not know which member was the last.
- name: an-empty-isr-starts-empty-once-no-replica-has-records
  virtual: true
  kafka: 3.9.1
  brokers: 2
  guard: true
  onlyRun: true
  steps: |
    topic orders 1,2
    write 20
    kill 2
    expect orders 1 1
    write 10
    kill 1
    wipe 1
    start 1 2
    expect orders -1 none
    kill 2
    wipe 2
    crash-controller
    start 2
    expect orders 1 1,2
    expect-log 1 partitions start empty

# Kafka creates no folder while a log directory has failed, so the ISR stays, and the repair heals the partitions.
- name: saves-all-when-the-failed-directory-is-repaired
  virtual: true
  kafka: 3.9.1
  brokers: 2
  guard: true
  secondDir: true
  steps: |
    topic orders 1,2
    topic other 1,2
    topic alone 1
    write 20
    kill 2
    expect orders 1 1
    write 10
    kill 1
    break-dir 1
    start 2
    start 1
    expect-log 2 partitions stay offline, because a log directory has failed
    expect-log 0 partitions start empty
    expect-log 0 would erase the others
    expect orders -1 1
    hand-back
    expect-role broker
    pause 3
    kill 1
    mend-dir 1
    start 1
    expect orders 1 1,2
    expect-records orders 2 31
    expect-records alone 1 31

# The limit: while the intact replica is down, the ISR stays. The broker that is elected controller creates the missing
# folder, and leads.
- name: the-guard-ends-with-the-role
  virtual: true
  kafka: 3.9.1
  brokers: 2
  guard: true
  steps: |
    topic orders 1,2
    write 20
    kill 2
    expect orders 1 1
    kill 1
    wipe 1
    start 1
    expect-log 1 there may be records on broker 2
    hand-back
    expect orders 1 1
    start 2
    expect orders 1 1,2
    expect-records orders 2 0

# Without the waiting partition, "run" would yield to a broker after 20 s.
- name: run-keeps-the-role-over-a-broken-link-while-a-partition-waits
  virtual: true
  kafka: 3.9.1
  brokers: 2
  guard: true
  steps: |
    topic orders 1,2
    write 20
    kill 2
    expect orders 1 1
    kill 1
    wipe 1
    start 1
    expect-log 1 there may be records on broker 2
    cut run 1
    pause 60
    expect-log 1 a successor would elect an empty replica of orders-0
    mend run 1
    start 2
    pause 10
    unclean orders
    expect-records orders 1 21

# The move waits for its leader to answer. The whole target is in sync, so no ISR change will end it.
- name: saves-all-and-a-move-ends-when-its-silent-leader-dies
  virtual: true
  kafka: 3.9.1
  brokers: 3
  guard: true
  onlyRun: true
  steps: |
    topic moving 1,2
    kill-controller
    hold run 1
    start-controller
    await-role
    pause 3
    move moving 2
    pause 3
    kill 1
    await-move moving
    mend run 1
    start 1

- name: saves-all-and-a-move-ends-when-its-silent-leader-is-replaced
  virtual: true
  kafka: 3.9.1
  brokers: 3
  guard: true
  onlyRun: true
  steps: |
    topic moving 1,2
    kill-controller
    hold run 1
    start-controller
    await-role
    pause 3
    move moving 2
    pause 3
    prefer
    expect moving 2 1,2
    mend run 1
    await-move moving

# A plain unclean election takes the first live replica, and broker 2 has a folder without records.
- name: the-remedy-keeps-an-empty-follower-from-being-elected
  virtual: true
  kafka: 3.9.1
  brokers: 4
  guard: true
  steps: |
    idle orders 1,2,3
    expect orders 1 1,2,3
    pause 2
    kill 2
    expect orders 1 1,3
    write 20
    kill 3
    expect orders 1 1
    kill 1
    wipe 1
    start 3
    start 2
    start 1
    expect-log 1 elect unclean --partition orders-0 --bootstrap-server HOST:PORT; if broker 1 alone had some records, those are lost
    kill 2
    pause 2
    unclean orders
    expect orders 3 1,3
    start 2
    expect-records orders 2 20

- name: the-remedy-waits-for-a-replica-that-may-have-more
  virtual: true
  kafka: 3.9.1
  brokers: 4
  guard: true
  steps: |
    topic orders 1,2,3
    kill 2
    write 20
    kill 3
    expect orders 1 1
    kill 1
    wipe 1
    start 2
    start 1
    expect-log 1 if the disk is lost, bring broker 3 back, then run
    start 3
    expect-log 1 there are records on brokers 2 and 3
    kill 2
    pause 2
    unclean orders
    expect orders 3 1,3
    start 2
    expect-records orders 2 21

# The brokers register and stand for election, but serve only when they have read all ACLs, after more than 30 s.
- name: saves-all-in-production-while-the-brokers-load-their-acls
  kafka: 3.9.1
  brokers: 2
  sessions: [6, 6]
  runSession: 6
  sasl: true
  acls: 8000
  guard: true
  steps: |
    topic orders 1,2
    write 99
    power-off
    wipe 1
    power-on
    start-controller
    await-role
    start 1 2

# The guard must not keep the role merely because a member of an ISR has yet to answer. These partitions have leaders.
- name: run-yields-behind-a-firewall-although-a-broker-restarts
  virtual: true
  kafka: 3.9.1
  brokers: 2
  guard: true
  steps: |
    topic orders 1,2 2,1 x2
    write 10
    cut run 1,2
    crash 2
    start 2
    pause 30
    expect-role broker
    expect-writes

# Answers on the inter-broker listener must not hide that no control request gets through.
- name: run-yields-when-only-the-control-plane-is-closed
  virtual: true
  kafka: 3.9.1
  brokers: 2
  controlPlane: true
  steps: |
    topic orders 1,2 2,1
    write 10
    cut run 1,2 control
    kill 2
    pause 30
    expect-role broker
    expect-writes

# A firewall may let a controller reach nothing but the control plane. It must take the role, keep it, and find a witness.
- name: run-leads-when-only-the-inter-broker-port-is-closed
  virtual: true
  kafka: 3.9.1
  brokers: 2
  sessions: [18, 18]
  controlPlane: true
  steps: |
    topic orders 1,2 2,1
    write 10
    cut run 1,2 inter-broker
    take-over
    pause 60
    expect-role run
    kill 2
    expect-writes
    expect-role run
