// Package sim simulates controllers, brokers and ZooKeeper on one goroutine. The same seed and
// script always produce the same run.
//
// This package is the program's own plumbing, and may change: to test your own code under
// faults, use package zktest.
//
// ZooKeeper wraps zkserver.Tree with virtual time. Store implements controller.Store with one
// session on it. World interleaves events, requests and responses in an order chosen by the seed.
//
// After every step, World checks the invariants of spec/controller.md §9. It counts the acknowledged
// records that each replica lacks, and reports a leader that lacks any. An unclean election gives up
// what the chosen replica lacks; it must be allowed, and must not choose a replica that a controller
// has deleted. CheckAtRest compares the brokers with ZooKeeper, and Final checks that no work is
// pending and no broker lists a deleted topic.
//
// The brokers refuse the control requests that the Kafka release of Options.Version refuses.
//
// As in ZooKeeper, a watch notification arrives before the write that triggered it returns, so a
// handler's writes may add events to its own queue.
//
// TestSimulation runs two rounds of faults and admin operations per seed and then removes the
// faults without restarting anything. The faults include power failures of all brokers, under
// controllers inside and outside them, and operations begin while others wait for a broker. Topics
// and plans lie on both sides of the controller's size thresholds.
//
// A failing seed prints its transcript when run alone. TestBothPathsAgree plays each seed with
// shared writes and in Kafka's order, and compares the results.
//
// TestLeadersChangeISRsAtEveryStep lets a leader shrink or expand its ISR between any two of the
// controller's operations on ZooKeeper, in a reassignment or a deletion, under each release's rules.
//
// TestEveryOrderOfFaults needs no seed. It tries every order of a few faults on one partition, under
// a controller outside the brokers; search_test.go explains how.
package sim
