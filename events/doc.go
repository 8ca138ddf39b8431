// Package events defines the events in the controller's queue.
//
// An event never carries znode contents. Its handler reads ZooKeeper again, so a late or repeated event is
// harmless. Only requests and brokers' responses carry data, because that data exists nowhere else.
//
// # How to add an event
//
//  1. Declare the type here, with the methods of [Event] and of either [Retryable] or [Request].
//     If it has fields, implement [Detailed] too.
//  2. Write its handler in package controller, and add it to the table in controller/handlers.go.
//  3. Queue it. For a watch, add a row to listeners.Paths; the handler's read sets the watch, so
//     Controller.failover must make that read once. Requests are queued by package endpoint.
//
// TestEveryEvent in package controller finds the new type by itself, and fails if step 1 or 2 is incomplete.
package events
