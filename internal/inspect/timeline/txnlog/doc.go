// Package txnlog turns ZooKeeper's transaction logs into a record file (docs/tools.md#import), whichever
// controller wrote them.
//
// A log has every write, but no reasons. Package infer supplies the likely ones.
package txnlog
