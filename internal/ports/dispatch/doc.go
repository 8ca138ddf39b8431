// Package dispatch delivers control requests to brokers, like Kafka's
// ControllerChannelManager. Each broker has an unbounded queue, a goroutine and one
// request in flight, which is retried until it is answered or the broker is removed. The
// controller's loop never waits for a queue, and receives the responses as events.
//
// This package is the program's own plumbing, and may change: to run a controller with
// brokers, use package zktest.
//
// A broker receives its requests in the order they were queued: within a batch
// LeaderAndIsr, then UpdateMetadata, then StopReplica. An unresponsive broker delays no
// other. After Remove, Clear or Close returns, the removed queues produce no more events.
// After Clear they still send the deletions that end reassignments, for up to two seconds.
//
// A request may reach a broker twice, and a removed broker may have applied one whose
// response was lost. Brokers recognize repeats by their epochs, so a request must not
// change between attempts.
//
// # Large requests
//
// A broker closes the connection on a request above socket.request.max.bytes, 100 MiB by
// default. An UpdateMetadata above that is divided between topics, which a broker applies
// one by one. A smaller one stays whole, since a new broker would show clients a cluster
// that lacks topics in between. LeaderAndIsr is never divided: after its first one a broker
// rewrites its checkpoint of high watermarks, dropping the partitions not named yet
// (spec/broker.md §7.8). If it is refused, the log has its size and the remedy, and it is
// repeated only once per request timeout. A request above 1 MiB that times out gets twice
// the time, up to 32 times the request timeout. Its remaining pieces keep that time, and the
// next request starts with the request timeout again.
//
// # Coalescing
//
// When more than ten requests wait for a broker, UpdateMetadata requests may be merged
// into an earlier one. They overtake LeaderAndIsr requests, but never StopReplica. From
// UpdateMetadata a broker keeps the last entry per partition and the last list of live
// brokers (spec/control-plane.md §1.4). Only that list affects how it handles
// LeaderAndIsr: it does not follow a leader that is not alive (spec/broker.md §9.2,
// §9.3). The final state is therefore unchanged under these rules:
//
//   - A request that overtakes a LeaderAndIsr lists the same live brokers as the one it joins.
//   - For each partition the later entry wins.
//   - No merged request has a topic both deleted and alive, or under two ids, because a
//     broker forgets a topic and its id with the last partition.
//   - Deletions overtake nothing. They remove the offsets of loaded consumer groups, and
//     a LeaderAndIsr may load groups.
//   - All merged requests have the same controller epoch and broker epoch.
//
// Meanwhile a broker may name a leader to clients shortly before that leader learns of
// its role. Between two brokers this can always happen.
package dispatch
