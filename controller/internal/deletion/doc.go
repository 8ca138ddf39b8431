// Package deletion decides which topic deletions can start, must wait or are complete (Kafka:
// TopicDeletionManager). It is pure; the queue is part of the statemachine.Context.
//
// A deletion is complete only when all replicas are confirmed deleted. A failed one is not retried by a timer: it
// waits for a broker to start or for a failover (spec/controller.md §7.6).
package deletion
