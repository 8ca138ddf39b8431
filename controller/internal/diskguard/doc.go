// Package diskguard is the guard against lost disks. Package lostdisks explains it and makes its decisions; this one
// asks the brokers and drives the state machines.
//
//	guard.go   the Guard
//	events.go  the events that it queues
package diskguard
