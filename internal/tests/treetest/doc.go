// Package treetest builds ZooKeeper trees for tests and benchmarks of the
// operator tools.
package treetest
