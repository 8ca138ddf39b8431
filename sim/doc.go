// Package sim simulates controllers, brokers and ZooKeeper on one goroutine. The same seed and
// script always produce the same run.
//
// ZooKeeper wraps zkserver.Tree with virtual time. Store implements controller.Store with one
// session on it. World interleaves events, requests and responses in an order chosen by the seed.
//
// After every step, World checks the invariants of spec/controller.md §9. It also reports unclean
// elections that were not allowed, leaders whose log was deleted, and writes to a /controller that
// the session does not own. CheckAtRest compares the brokers with ZooKeeper, and Final checks that
// no work is pending.
//
// As in ZooKeeper, a watch notification arrives before the write that triggered it returns, so a
// handler's writes may add events to its own queue.
//
// TestSimulation runs two rounds of faults and admin operations per seed and then removes the
// faults without restarting anything. A failing seed prints its transcript when run alone.
package sim
