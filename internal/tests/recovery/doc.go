// Package recovery tests "recover" on seeded histories of a cluster whose brokers are emulated, keep
// their logs on disk and run in virtual time.
//
// A history ends with the loss of ZooKeeper's data. The brokers then start twice from the same disks:
// on the rebuilt data, where nothing acknowledged may be missing, and on a backup, where only what
// Check has named may be. HISTORIES=FIRST-LAST selects other seeds.
package recovery
