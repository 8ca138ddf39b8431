// Package controller implements Kafka's ZooKeeper-mode controller as one queue, one goroutine and one handler per
// event. Start reading at the table in handlers.go; package events explains how to add an event.
//
// A handler reads ZooKeeper, which also renews the watch, lets a pure package decide (statemachine, reassign,
// deletion, internal/rules/decide), writes the result and then sends requests through the outbox. It reaches ZooKeeper
// and the brokers only through [Store] and [Channels], and finishes before the next handler starts.
//
// Some behavior is easy to miss:
//   - Writes are fenced by the znode version of /controller_epoch, not by its value.
//   - The controller's own writes trigger watches and come back as events.
//   - A standby runs the same loop; the table says which events it handles. Shutdown is an event too.
//   - With Options.Preflight, a candidate stands for election only after a [Clearance] event, which can change Options.
//   - A failure of one partition, topic or broker does not end an event. A failed read is retried after a second.
//   - Unlike Kafka's, this controller can outlive all brokers. So it shrinks no ISR without a broker as its witness
//     (witness.go, outage.go).
//   - Whatever it refuses, ignores or waits for goes into the event's record and the log through package problem.
//   - Unlike Kafka's, it reads a corrected znode again if no record is at risk (package edits).
//   - With the guard against lost disks, a replica without a folder is offline and gets no LeaderAndIsr (lostdisks.go).
//   - Steps of a handler may share requests, so brokers may skip leader epochs (adr/0009, Options.KafkaOrder).
//   - A read may be answered with what an earlier step of the event has read ahead (adr/0019).
//   - A deleted topic stays in ZooKeeper until brokers have responded, for at most a second (adr/0008).
//   - A reassignment deletes a replica only after the topic znode has dropped it. One whose addition is canceled
//     is briefly both adding and removing (adr/0011).
//   - A large deletion writes each state once, from memory, instead of once per replica (adr/0018).
//   - A replaced move transfers leadership and fences the leader before it deletes replicas.
//   - A topic znode is identified by its czxid, because it may be recreated between two reads.
//   - Topics created by request are watched 100 ms later (adr/0010).
package controller
