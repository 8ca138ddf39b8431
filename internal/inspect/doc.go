// Package inspect groups the code that reads what a cluster is and was: its znodes, its brokers'
// answers and log directories, snapshots, event logs and timelines. It never writes to a cluster.
// Advice and changes belong in tools.
package inspect
