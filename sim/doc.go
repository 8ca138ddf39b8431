// Package sim runs controllers, brokers and ZooKeeper on one goroutine.
//
// ZooKeeper wraps zkserver.Tree with virtual time and routes watch notices;
// Store is one session on it in the form the controller wants; World steps
// controllers, requests and answers in an order that a seed picks and checks
// the invariants of spec/controller.md §9 after every step. What always
// holds: the same seed and script give the same run, byte for byte. The trap:
// a notice is delivered before the call that caused it returns, as ZooKeeper
// delivers it before the writer's answer, so a handler's own writes may put
// events into its own queue.
//
// After each step the checker also refuses an unclean election that nobody
// allowed, a leader whose log was deleted, and a write to a /controller that
// the session does not own. CheckAtRest compares the brokers with ZooKeeper;
// Final demands that nothing is pending.
//
// TestSimulation plays two rounds of faults and users a seed, and heals without
// restarting anything. A failing seed, run alone, prints its transcript.
package sim
