// Package krafttest has the ZooKeeper trees that the tests of the migration to
// KRaft share (internal/tests/system/kraft/scenarios.md). Serve one with treetest.Serve.
package krafttest
