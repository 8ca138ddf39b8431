// Package pending keeps what remains to be done after a reassignment has removed replicas in memory
// (DESIGN.md#reassignments). It does no I/O: it is given what was read, and returns what to write and to send. Package
// reassign carries that out.
//
//	ledger.go       the Ledger of the replicas that leave, and of the writes that wait; start here
//	demotion.go     the old leaders that have yet to confirm their demotion
//	owed.go         the deletions that brokers owe
//	owed_format.go  the notes that store them in ZooKeeper
//	owed_load.go    the notes of earlier controllers
//	owed_plan.go    the writes that keep the notes current
package pending
