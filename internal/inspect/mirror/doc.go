// Package mirror keeps a live copy of a cluster's znodes for the dashboard (docs/dev.md), whoever is its
// controller, and tells the changes as events with their likely causes.
//
// The copy is a [zkmeta.Cluster]. It is loaded once with a watch on every node. Notices are then collected into
// rounds; a round reads the nodes that they name and yields a new Cluster, which shares all else with the one
// before. The events are the differences between the two. Nothing polls ZooKeeper, and nothing is written to it.
// The session and the goroutines exist only while the copy is in use: see [Mirror.Attend].
//
// A watch says that a node changed, not how often. What came and went between two rounds leaves no trace, and
// several writes of a state appear as one change. A change of an ACL fires no watch at all.
package mirror
