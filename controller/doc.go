// Package controller implements Kafka's ZooKeeper-mode controller as one queue, one goroutine and one handler per
// event. A handler reads ZooKeeper, lets a pure package decide (statemachine, reassign, deletion,
// internal/rules/decide), writes the result and then sends requests. It finishes before the next handler starts.
//
// # The core, in reading order
//
//	controller.go    the loop: Run and process
//	queue.go         the event queue
//	handlers.go      one row for each event; package events explains how to add one
//	watchers.go      the handlers of the five main watchers
//	brokers.go       a broker starts or fails
//	transitions.go   drives the partition and the replica state machine
//	zookeeper.go     reads and fenced writes
//	outbox.go        collects LeaderAndIsr, UpdateMetadata and StopReplica
//	topics.go        new partitions
//	reassignment.go  the phases of a reassignment
//	deletion.go      the deletion of a topic
//	isr.go           the ISR changes that leaders ask for
//	leaders.go       preferred and unclean elections on request
//	admin.go         the requests that create, grow and delete topics
//	configs.go       dynamic settings, which may allow unclean elections
//	election.go      standing for the role, and resigning
//	failover.go      the start of a term, which is the time from an election to the resignation
//	term.go          all that the controller keeps in memory for a term
//
// A file with one of these names as its prefix has details of the same subject.
//
// Some behavior is easy to miss:
//   - Writes to partitions and topics are fenced by the znode version of /controller_epoch, not by its value.
//   - The controller's own writes trigger watches and come back as events.
//   - A standby runs the same loop; the table says which events it handles. Shutdown is an event too.
//   - With Options.Preflight, a candidate stands for election only after a [Clearance] event, which can change Options.
//   - A failure of one partition, topic or broker does not end an event. If the event of a watch fails as a whole, it is
//     retried after a second.
//   - Steps of a handler may share requests, so brokers may skip leader epochs (adr/0009, Options.KafkaOrder).
//   - A topic znode is identified by its czxid, because it may be recreated between two reads.
//
// # What we add
//
// docs/ARCHITECTURE.md has one line for each addition, with its reason. Most are packages below internal/ that own
// their state, and Kafka's steps call them through a field of [Controller], such as c.witness. Five keep their state
// here, because they drive the state machines or have exported types. Each has one struct, whose fields only its own
// files use:
//
//	c.guard   lostdisks.go    the guard against lost disks
//	c.repair  repair*.go      znodes that are readable again, corrected or restored
//	c.late    latewrites*.go  the last steps of a reassignment
//	c.fast    fast*.go        fewer round trips
//	c.rec     record*.go      the record of each event, and its replay
//
// witness.go, outage.go, reassignment_safety.go and topics_self.go have added steps without a state of their own.
//
// The core reaches ZooKeeper through [Store] and the brokers through [Channels]. The witness and the guard ask brokers
// through private ports of their own, and a handler may wait briefly for those answers.
//
// A [Problem] goes to the log and into the event's [Record]. Some warnings go only to the log, such as those about the
// role and about replicas that a reassignment leaves behind.
package controller
