// Package txnlog turns ZooKeeper's transaction logs into a record file (spec/operator.md §4.4), whichever
// controller wrote them.
//
// A log has every write, but no reasons. Package infer supplies the likely ones.
package txnlog
