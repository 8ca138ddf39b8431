# Random walks that end worse under "run", for a cause that is not known. Each comment gives the difference.
# Play them with -incidents.file, as doc.go shows.

# round 2: pause of moving-0 with acks=all: 1m36s, and 2s under Kafka's controller
# round 2: pause of moving-0 with acks=1: 1m36s, and 2s under Kafka's controller
- name: seed-10106635
  kafka: 2.4.1
  brokers: 3
  sessions: [60, 60, 60]
  runSession: 60
  steps: |
    topic orders 1,2,3 2,3,1 3,1,2
    topic moving 1
    traffic
    topic doomed1 2,1 2,1
    delete doomed1
    pause 34
    crash 3
    pause 57
    set-topic moving unclean.leader.election.enable=true
    pause 0.01
    start 3
    pause 2
    set-topic moving unclean.leader.election.enable=false
    next
    crash 2
    pause 63
    move moving 2,1
    pause 94
    start 2
    pause 2
    hold 2,1 zk
    pause 2
    hang 2
    pause 62
    prefer
    pause 56
    wake 2
    pause 66
    withdraw
    mend 2,1 zk
    pause 65

# round 3: lost acks=all: 145 of 487, and 63 of 482 under Kafka's controller
# round 3: on no disk acks=all: 145 of 487, and 63 of 482 under Kafka's controller
- name: seed-10106706
  kafka: 3.9.1
  brokers: 3
  sessions: [8, 7, 9]
  runSession: 9
  listeners: true
  chroot: true
  standby: true
  file: [auto.leader.rebalance.enable=false, unclean.leader.election.enable=true]
  steps: |
    topic orders 1,2 2,3 3,1
    topic moving 3,2
    traffic
    hang 1
    pause 50
    move moving 3,1
    pause 3
    wake 1
    pause 2
    next
    crash 2
    pause 0.2
    start 2
    cut 3 2
    pause 10
    crash 3,1,2
    pause 1
    move moving 1
    cut 3 zk
    pause 4
    start 2,1
    pause 0.2
    mend 3 2
    pause 8
    mend 3 zk
    pause 2
    start 3
    pause 3
    next
    stop 3
    pause 14
    crash 1,2
    pause 14
    set-topic moving unclean.leader.election.enable=true
    pause 2
    move moving 3,2
    pause 46
    start 1
    cut 1,2 zk
    pause 0.2
    crash 1
    pause 0.003
    finish 3
    start 3
    pause 16
    mend 1,2 zk
    pause 0.01
    start 1
    pause 2
    start 2
    pause 0.01
    set-topic moving unclean.leader.election.enable=false

# round 3: lost acks=1: 40 of 508, and 20 of 520 under Kafka's controller
# round 3: on no disk acks=1: 40 of 508, and 20 of 520 under Kafka's controller
- name: seed-10106692
  kafka: 3.9.1
  brokers: 2
  sessions: [18, 18]
  runSession: 18
  listeners: true
  file: [auto.leader.rebalance.enable=false]
  steps: |
    topic orders 1,2 2,1
    topic moving 1,2
    traffic
    move moving 1,2
    pause 3
    hold 2 zk
    pause 66
    zk-down
    pause 0.01
    zk-up
    pause 25
    mend 2 zk
    next
    stop 1
    pause 21
    hang 2
    pause 2
    move moving 2,1
    pause 3
    kill-controller
    pause 3
    withdraw
    pause 0.01
    start-controller --take-over
    pause 23
    wake 2
    finish 1
    wipe 1
    start 1
    pause 1
    next
    cut 2 1
    pause 20
    crash 1
    pause 2
    crash-controller
    pause 13
    hold 1 2
    pause 23
    mend 1 2
    pause 3
    mend 2 1
    pause 7
    start 1
    pause 0.03
