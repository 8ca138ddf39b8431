// Package deletion deletes topics, like Kafka's TopicDeletionManager. Its queue is part of the statemachine.Context.
//
// A deletion is complete only when all replicas are confirmed deleted. A replica's failed deletion is not retried by a
// timer: it waits for a broker to start or for a failover (spec/controller.md §7.6).
//
//	deletion.go    which deletions can start, must wait or are complete; no I/O
//	manager.go     the Manager, which takes those steps
//	markers.go     what the markers in /admin/delete_topics ask for
//	znodewaits.go  when the znodes of a deleted topic may go; no I/O
//	waits.go       the timers of those waits
//	znodes.go      the removal of the znodes
//	events.go      the events that the package queues
package deletion
