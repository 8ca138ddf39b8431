// Package isrnotify decides when a leader announces its ISR changes, and decodes those announcements for the
// controller. While inter.broker.protocol.version is below 2.7-IV2, a leader writes each ISR change to the partition's
// state znode itself. To notify the controller, it later creates a znode below /isr_change_notification that lists
// the changed partitions (spec/broker.md §6).
//
// A broker collects its changes in a [Propagator], and checks it every 2.5 seconds. It announces all of them as soon
// as one of two rules holds:
//
//   - The linger: none of the ISRs that this broker writes has changed for more than 5 seconds. So a burst of changes
//     leads to one announcement.
//   - The max delay: the broker has announced nothing for more than 60 seconds. So changes that never pause are still
//     announced, and the first change after a quiet minute is announced at the next check.
//
// Both times first run from the creation of the Propagator. A change stays in it until a znode that names the
// partition has been created.
//
// In Kafka this is ReplicaManager.maybePropagateIsrChanges, later ZkAlterPartitionManager. The package performs no
// I/O: the caller passes the time and creates the znodes.
package isrnotify
