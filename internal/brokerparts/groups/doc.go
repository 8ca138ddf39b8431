// Package groups coordinates consumer groups with the classic protocol of Kafka 3.9.1. Coordinator
// corresponds to Kafka's GroupCoordinator and GroupMetadataManager, group to GroupMetadata.
//
// If the consumer protocol of KIP-848 is on, a group can use that instead; see consumer.go. Both protocols share
// the offsets. A fault disturbs a group with a [FaultRequest].
//
// A Coordinator is a state machine driven by the broker's event loop. It stores its state in
// __consumer_offsets in Kafka's format, so real and emulated brokers can take over from each other.
// The broker
//   - calls Lead when it becomes leader of an offsets partition. If Lead returns true, it passes
//     the whole log to Load, including records above the high watermark, and then calls Loaded;
//   - calls Resign when it loses leadership or deletes the partition;
//   - passes client requests to Handle, and calls Tick at Deadline;
//   - writes every Append that a method returns, in order, and reports each result to Appended;
//   - calls Marked when it has appended a transaction's marker to an offsets partition.
//
// Offset commits and assignments are acknowledged only after their records are committed. Every
// request is answered exactly once. Only the leader of a generation provides its assignment.
//
// An append may complete after its group has changed or the broker has resigned, so completion
// callbacks check the current state first.
//
// Offsets of TxnOffsetCommit are pending until their producer's marker. Of two committed offsets,
// the one later in the log counts, whenever its transaction ended. A tombstone deletes pending
// offsets too, so that a coordinator agrees with one that loads its log. For the same reason, if two commits are in
// flight and the later one fails, the earlier one counts. Kafka remembers only the latest.
package groups
