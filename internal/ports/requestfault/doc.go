// Package requestfault makes emulated brokers fail clients' requests, delay them, lose their
// answers, or die at them (docs/faults.md).
//
// A [Request] is what a user asks for. The brokers of one process share a [Set] of the faults in
// force, so a fault for all of them has one count, and a fault outlasts its broker's restart.
// Package brokerport asks the Set what to do with each request of a client, and [Fail] builds the
// error response. Fetch is failed by its handler instead, because a fetch session has partitions
// that the request does not name. A fault with Applied first brings about the state that its error
// reports; applied.go lists those states, and says for which it is the default.
//
// A request consists of [Part]s, such as partitions, which fail one by one. aim.go says which requests
// and parts a fault selects, hits.go counts what it has acted on, and warnings.go reports one that hit nothing.
//
// Faults of brokers themselves and of the traffic between them are in package brokers.
package requestfault
