// Package txnlog turns ZooKeeper's transaction logs into a record file (spec/operator.md §4.4), whichever
// controller wrote them.
//
// A log has every write, but no reasons. The cause of a state change is inferred from its shape and from the
// latest earlier change of a watched znode that concerns the same partition or broker. Requests and timers
// leave no trace, so they are assumed only where no znode fits.
package txnlog
