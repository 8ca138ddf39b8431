// Package x509name writes and checks distinguished names as Java does (RFC 2253).
// The ACLs of ZooKeeper and Kafka identify a certificate by this text.
package x509name
