// Package zkstore is the ZooKeeper client of the controller, brokers and tools. It
// provides sessions, watches, bulk reads and batched writes fenced by the controller
// epoch.
//
// This package is the program's own plumbing, and may change: to read and write Kafka's
// znodes, use package zkpaths with any ZooKeeper client.
//
// A [Session] is one ZooKeeper session and implements controller.Store. It hides
// go-zookeeper/zk, whose Conn silently opens a new session after expiry, loses watch
// events at reconnects and buffers only six events (spec/zookeeper.md §1.5). Large reads
// use multiRead on a second, "bulk" connection. A watch event is called a notice.
//
// Guarantees:
//
//   - Only a server expires a session, and nothing is sent after Expired is closed. While no
//     server answers, the session is Suspended, however long that lasts. Another controller
//     may have been elected meanwhile, which the fence of Write shows.
//   - Callers wait while the connection is down, and until every watched node has been
//     read again after a reconnect, unless their context ends. Only requests that the library
//     already holds go out earlier: reads, which are then repeated, and at most one multi.
//   - On either connection, a read is never older than the session's last acknowledged
//     write, nor than the notice that prompted it.
//   - Notices keep their order. During a burst of changed settings or ACLs, theirs wait up to half a second (pacing.go).
//   - A request that the server throttles is repeated.
//   - If the reply to a Write is lost, the node is read to determine the outcome.
//   - Every connection has its TLS, SASL and digest identities before its first request.
//   - No request is larger than 1 000 000 bytes.
//
// A watch fires once and belongs to a connection. It must be recorded before its request
// is sent and removed where notices arrive; otherwise a notice that overtakes the reader
// leaves the path marked as watched forever.
package zkstore
