// Package zkfiles stores transactions and snapshots in Apache ZooKeeper's file formats,
// version-2/log.<zxid> and version-2/snapshot.<zxid> (spec/zookeeper.md §7). Apache
// ZooKeeper and a [Store] can each start from the other's files.
//
// This package is the program's own plumbing, and may change: to embed a ZooKeeper
// server, use package zkserver.
//
// A server calls Recover at startup, Append under its lock, and Sync before it replies.
// Snapshots are written concurrently.
//
// What Sync reported as durable survives a kill at any point. Only a torn tail, which was
// never acknowledged, is truncated; other damage is an error with path, offset and
// remedy. After a write error every Sync fails. A second process is refused. Memory use
// does not depend on the lengths that a file declares.
//
// Apache refuses logs without a snapshot, so a server that starts on an empty directory must
// write one before it serves (see [Store.NeedsSnapshot]).
package zkfiles
