// Package events defines the events in the controller's queue.
//
// This package is the program's own plumbing, and may change: to run a controller with
// brokers, use package zktest.
//
// An event never carries znode contents. Its handler reads ZooKeeper again, so a late or repeated event is
// harmless. Only requests and brokers' responses carry data, because that data exists nowhere else.
//
// # How to add an event
//
//  1. Declare the type here, with the methods of [Event] and of [Retryable] or [Request]. One that is
//     neither, such as a response, goes into notRetried in controller/handlers_test.go.
//     If it has fields, implement [Detailed] too. The kinds are Kafka's, so choose the closest [Kind].
//  2. Write its handler in package controller, and add it to the table in controller/handlers.go.
//     The handler of a watch returns how it has ended; see internal/controllerparts/outcome/outcome.go.
//  3. Queue it. Requests are queued by package endpoint. For a watch, name the znode in package zkpaths,
//     and add a row to listeners.Paths and to listeners/testdata/watched.txt.
//  4. For a watch, also make the handler's read once in onControllerFailover, because the read sets the watch.
//  5. Say what it means to users in internal/inspect/timeline/eventnames.go.
//  6. If it uses ZooKeeper, pin its round trips in internal/tests/roundtrips.
//
// TestEveryEvent in package controller finds the new type by itself, and fails if step 1 or 2 is incomplete.
// TestFailoverSetsEveryWatch fails without step 4. If the controller now reads or writes differently,
// TestRevisionIsCurrent in internal/inspect/eventlog fails, and says how to record its new behavior.
package events
