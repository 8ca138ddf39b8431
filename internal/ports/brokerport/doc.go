// Package brokerport serves a broker's Kafka port: it decodes the requests of clients
// and followers, calls the broker's Node, and encodes the responses. In Kafka's terms
// Port is KafkaApis, sessions is FetchSessionCache and Leaders is BrokerBlockingSender.
//
// This package is the program's own plumbing, and may change: to start emulated brokers,
// use package zktest.
//
// It sits between package wire (frames and connections) and package brokers (the loop
// that owns the replicas). Checks that need no state, such as checksums and names, run
// on the connection's goroutine. The Node replies through a callback, so a waiting
// produce or fetch blocks only its own connection. Callbacks run on the Node's loop and
// must leave encoding to the connection (replyLater). What Kafka's brokers write to
// ZooKeeper themselves, automatically created topics and configurations, is written
// here too (spec/admin-api.md §1). Requests for the controller go to package endpoint.
//
// ApiVersions lists exactly what is served, at the versions of the emulated release. A
// request is answered once, or its connection is closed. Records are sent from the
// log's memory without copying.
//
// A broker that is cut off from ZooKeeper behaves as Kafka does (threads.go). DescribeConfigs for a
// topic and OffsetFetch v0 wait, and num.io.threads such requests stop its servers. The control
// plane listener has one thread of its own, so a single such request stops it, and no other listener.
//
// Four types meter a request or its memory. wire.Room bounds the bytes of requests that
// are read but not yet answered; one that does not fit waits. [Unpacking] bounds the
// memory for decompressing records. A request's Bill counts it against its client's
// quotas, which decide the throttle time. Its Loan limits nothing: it is the pooled
// buffers that hold its records, which are reused after the response.
//
// Requests about transactions go to the Node's coordinator (transactions.go). Leaders
// also carries its markers and verifications to other processes (txnclient.go).
//
// # How to add a request
//
//  1. Add a row to allAPIs in table.go: key, versions in Kafka 3.9.1, needs, handler.
//     ApiVersions and the limits of older releases follow from it.
//  2. Write the handler, a method of Listener. Wrap it in quick if it answers at once,
//     in slow if it waits for ZooKeeper, and in called if the Node replies later.
//  3. If it needs the state of replicas, add an event with an apply method to package
//     brokers and a method that posts it to brokers/node_calls.go. The interface Node must
//     not grow, so reach that method through a small interface, as logMover in logdirs.go does.
//  4. Say which ACLs it needs, with a row in internal/admin/access/table.go and one in needs in
//     authorize_table_test.go. Every request passes that table before its handler, and one without
//     a row closes the connection. TestEveryServedRequestIsAuthorized checks both.
//  5. Say where Kafka puts its error, in errorPlaces in faults_test.go. Faults on clients' requests
//     (faults.go) build that response with package apierror.
//
// A request that only the controller can answer is instead a row of allAPIs in
// internal/ports/endpoint/table.go with controller set. Every broker then offers it. A request for leaders or
// coordinators also needs a row in internal/ports/endpoint/notleader.go, where a dedicated controller refuses it.
package brokerport
