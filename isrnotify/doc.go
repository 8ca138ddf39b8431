// Package isrnotify decides when a leader announces its ISR changes below
// /isr_change_notification, and decodes those announcements for the controller
// (profiles A and B, spec/broker.md §6). In Kafka this is
// ReplicaManager.maybePropagateIsrChanges, later ZkAlterPartitionManager. The package
// is pure: the caller passes the time and creates the znodes.
//
// A change stays in the Propagator until a znode that names it has been created. The
// times of the last change and the last announcement start at construction, and both
// comparisons are strict: the first change after a quiet minute is announced at the next
// check, while one that is exactly five seconds old is not.
package isrnotify
