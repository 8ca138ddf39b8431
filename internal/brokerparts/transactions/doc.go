// Package transactions is the transaction coordinator of Kafka 3.9.1. Coordinator corresponds to
// Kafka's TransactionCoordinator, TransactionStateManager and TransactionMarkerChannelManager, and
// transaction to TransactionMetadata.
//
// A Coordinator is a state machine driven by the broker's event loop. It stores its state in
// __transaction_state in Kafka's format, so real and emulated brokers can take over from each other.
// The broker
//   - calls Lead when it becomes leader of a partition of that topic. If Lead returns true, it passes
//     the whole log to Load, waits until all of it is committed, and calls Loaded;
//   - calls Resign when it loses leadership or deletes the partition;
//   - passes requests to Handle, calls Tick at Deadline and LeadersChanged after UpdateMetadata;
//   - after any of these, carries out what Take returns, and reports to Appended and Marked.
//
// A state counts, and a request is answered, only once its record is committed. So markers are sent
// only for a decision that every later coordinator will find. Each transactional id has at most one
// record in flight. Every request is answered exactly once.
//
// Kafka's new coordinator acts on the end of its log, which other replicas may lack. If it sends some
// commit markers and dies, its successor can abort the rest. Ours answers COORDINATOR_LOAD_IN_PROGRESS
// until all that it has loaded is committed.
//
// As in Kafka, a marker is sent again only after its answer, a broken connection or a timeout, even if
// the partition has a new leader. A marker does not name its transaction, so a late one would end the
// next. A leader that falls silent therefore holds up its transactions until the timeout.
//
// Where Kafka answers CONCURRENT_TRANSACTIONS at once, a request first waits here for up to holdTime
// (hold.go), since a refused producer sleeps for longer than a small transaction takes.
// A verification never waits: it could then let a late batch into the next transaction.
// With zkc.unkind (Broker.Unkind), the coordinator refuses at once, as Kafka does.
package transactions
