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
// Where the first rule finds no leader, or the scans suggest that a replica is missing, damaged or left
// from an earlier topic of the same name, Build refuses, and names the flag with which the operator decides.
package recovery
