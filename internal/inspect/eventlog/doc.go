// Package eventlog captures everything that a controller sees and does, writes it to an event log, reads such
// files, and runs a new controller on the recorded inputs (docs/tools.md).
//
// A controller is deterministic given its options, its events, ZooKeeper's answers, the clock and random numbers.
// A handler that uses anything else, such as the order of a map, fails the replay of simulated runs in package sim.
package eventlog
