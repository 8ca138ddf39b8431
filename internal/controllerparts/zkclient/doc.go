// Package zkclient is Kafka's KafkaZkClient: the controller's reads and its fenced writes. The reads that set a watch
// come from package listeners.
//
//	client.go     the Client of a term
//	states.go     the reads of state znodes
//	repairs.go    the end of the reports that a read disproves
//	session.go    the Session, which outlives the terms
//	readahead.go  the reads of several steps in one round trip
package zkclient
