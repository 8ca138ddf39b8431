// Package recovery rebuilds ZooKeeper's data from scans of the brokers' log directories, and
// compares a backup with them (docs/recovery.md).
//
// Four rules keep every record that was acknowledged with acks=all:
//
//  1. A replica leads only if epochs, ends, high watermarks, timestamps and checksums all say that no
//     other has something newer (compare.go). Epochs alone would do in an unbroken history, but old
//     message formats have none, and an emptied or restored ZooKeeper sets them back. Only equal
//     replicas join the ISR and unclean election is off, so the order in which brokers start does not matter.
//  2. Epochs and producer ids continue far above those on the disks. Elections and producers that
//     wrote nothing have left no trace there, but clients remember them.
//  3. Every topic starts with settings that delete nothing, since a backup's may be outdated.
//  4. A folder that a broker will truncate or remove comes with a command that copies it (save.go).
//
// Two more keep the cluster as it was:
//
//  5. Nothing that was deleted returns unasked: no topic (deleted.go), and no compacted key, aborted
//     record or record below a deliberate start (revival.go).
//  6. No topic's number of partitions falls in silence (counts.go).
//
// A backup settles only what concerns folders that are older than itself (superseded.go). Where a rule
// still leaves a doubt, or the scans suggest that a replica is missing, damaged or left from an earlier
// topic of the same name, Build refuses. It asks one question for each cause (questions.go), with the
// price of each answer (price.go).
package recovery
