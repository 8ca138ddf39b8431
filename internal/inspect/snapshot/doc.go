// Package snapshot keeps Kafka's part of a ZooKeeper tree in a file, and compares
// such trees (docs/tools.md).
//
// [Save] writes JSON lines and always leaves secrets out. [Open] reads them, and
// also ZooKeeper's own files, zk-shell copies and ZooNavigator exports. It returns
// a whole tree or an error, and never changes what it reads. A tree from one of
// the other formats still has its secrets: redact before printing a payload.
package snapshot
