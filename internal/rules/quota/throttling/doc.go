// Package throttling enforces client quotas on one node. In Kafka's terms Meters is the four
// ClientQuotaManagers and the IP part of ConnectionQuotas; package quota has their arithmetic.
//
// A wire.Server opens a Bill for each request. The Bill is charged once, when the response is
// ready, and yields the delay: the server names it in throttle_time_ms and then reads nothing
// from the connection until it has passed. The handlers of fetches and of changes to topics use
// the Bill themselves, since a quota changes their response.
//
// While no quota is set there are no Bills, and a request costs one atomic load. So all methods
// accept a nil *Meters or *Bill, which limits nothing.
package throttling
