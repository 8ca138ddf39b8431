// Package timeline lists what a controller did, and explains why a partition has its leader
// (docs/tools.md).
//
// Record files, imported transaction logs and the Ring of a running process all yield the same Event. A Selection
// filters events, and a History explains one partition from them. Every view orders events by the rule in order.go.
// The package decides nothing again: reasons come from the controller, and whatever is deduced instead is marked as inferred.
package timeline
