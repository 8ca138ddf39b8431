// Package endpoint serves the controller's port for brokers, clients and tools.
//
// This package is the program's own plumbing, and may change: to run a controller with
// brokers, use package zktest.
//
// A request for the controller becomes one event in its queue, and the event's Reply becomes the
// response. Clients also send the controller requests that any listed node must answer. Those
// are forwarded to a live broker (see Relay), or answered here if there is none
// (spec/control-plane.md §5.2). A broker that is a controller candidate has a single port: Mount
// makes the endpoint part of the broker's server, which answers Metadata from its own cache.
//
// ApiVersions lists exactly what is served. A waiting request blocks only its own connection.
// The number of queued events is limited, separately for clients and for brokers.
//
// A standby must answer NOT_CONTROLLER in every row, even in rows that are invalid anyway.
// Otherwise a client takes the standby's refusal for the cluster's.
package endpoint
