// Package doctor finds what is wrong with a cluster from its znodes, and says
// what to do about it (spec/operator.md §1). It never writes.
//
// [Examine] reads the tree, derives the facts that rules share, and applies the
// table in rules.go. After a pause it reads the suspect nodes again and reports
// only what both looks found.
//
// A rule must not conclude anything from a node that could not be read: an
// unreadable /brokers/ids does not mean that all brokers are down.
package doctor
