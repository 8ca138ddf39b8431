// Package wire implements Kafka's protocol on sockets: frames, headers, a client ([Conn])
// and a server ([Server]). The controller and the emulated brokers use both.
//
// This package is the program's own plumbing, and may change: to test a Kafka client, use
// package zktest.
//
// kmsg encodes all messages except LeaderAndIsr, UpdateMetadata and StopReplica. These
// control requests are encoded here (spec/control-plane.md §1.3 to §1.5), because they
// are large and because kmsg 1.15 swaps two fields of StopReplica v4.
//
// A connection's requests are handled one at a time and answered in order. Malformed
// input affects only its own connection. Requests are limited by bytes before they are read, and by
// rows before they are decoded.
//
// With [ServerSecurity], a connection passes TLS and SASL before any of its requests reaches
// the handler, which finds the result in Request.Principal. With [ClientSecurity], [Dial]
// does the client's part (spec/security.md §3, §4).
//
// With ServerOptions.Quotas, a response names the delay that its client has earned, and the
// connection is then muted for that time (package throttling).
//
// The UpdateMetadata requests of a batch differ only in their header, so the rest is
// encoded once ([AppendMetadata]). With [Shared], the brokers of one process also decode
// it once and receive the same object, which none of them may modify.
package wire
