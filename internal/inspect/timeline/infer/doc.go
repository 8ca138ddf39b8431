// Package infer finds the likely reason for a change of a partition's state, given only the writes to ZooKeeper.
// Package txnlog feeds it from a transaction log, package mirror from watched znodes.
//
// The cause of a state change is inferred from its shape and from the latest earlier change of a watched znode
// that concerns the same partition or broker. Requests and timers leave no trace, so they are assumed only where
// no znode fits.
//
// Writes must be told in the order in which they happened, and a state must be decided before it is applied.
package infer
