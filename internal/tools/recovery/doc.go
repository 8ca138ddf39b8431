// Package recovery rebuilds ZooKeeper's data from scans of the brokers' log directories, and
// compares a backup with them (docs/recovery.md).
//
// Three rules keep every record that was acknowledged with acks=all:
//
//  1. A partition's leader is the replica that has reached the highest leader epoch, and among those
//     the longest. That epoch's leader had all records committed before it, so this replica has
//     them too. It is alone in the ISR and unclean election is off, so whichever broker starts
//     first, no other can lead until it has caught up.
//  2. Epochs and producer ids continue far above those on the disks. Elections and producers that
//     wrote nothing have left no trace there, but clients remember them.
//  3. Every topic starts with settings that delete nothing, since a backup's may be outdated.
//
// The first rule holds only among all replicas of one topic. Where the scans suggest that a replica
// is missing, damaged or left from an earlier topic of the same name, Build refuses, and names the
// flag with which the operator decides.
package recovery
