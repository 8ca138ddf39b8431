// Package sasl implements the SASL mechanisms of Kafka's listeners: PLAIN, SCRAM-SHA-256,
// SCRAM-SHA-512 and OAUTHBEARER with unsecured tokens (spec/security.md §4).
//
// A server's side is a [Mechanism], whose steps use neither sockets nor a clock. A client's
// side is a [Login], which is built on franz-go. Both keep passwords where printing or
// marshaling them cannot reveal any. A Login for GSSAPI comes from a [Kerberos].
package sasl
