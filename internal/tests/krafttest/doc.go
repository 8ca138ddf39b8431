// Package krafttest has the ZooKeeper trees that the tests of the migration to
// KRaft share (spec/kraft-migration.md §5). Serve one with treetest.Serve.
package krafttest
