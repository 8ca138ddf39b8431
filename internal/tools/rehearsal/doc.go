// Package rehearsal carries out a change on a copy of a cluster's metadata and
// reports what happens (docs/diagnose.md).
//
// [Run] loads a tree into the ZooKeeper of package sim and elects the real
// controller there. It then makes the change as the live command would, and
// observes the znodes after every event. All of this runs on the caller's
// goroutine in virtual time, without sockets, so the same tree and change give
// the same report.
//
// In each step the controller handles one event, its requests are delivered in the
// order of broker ids, and each leader proposes one more follower for each ISR that
// can grow (loop.go). Timers fire only when no event waits.
//
// The election itself writes to the copy, which a running controller would not
// do. Those writes are reported separately, as the takeover.
package rehearsal
