// Package faults checks that an injected error behaves like its real cause: Java's client,
// confluent-kafka and franz-go must report the same for both, and the log must hold the same records.
// It also compares cut-zookeeper with a real broker behind a relay.
//
// Each client is driven by commands, and answers each with one line. The programs in testdata read
// them from standard input:
//
//	producer SERVERS MODE ID    MODE is once, twice, idempotent or transactional
//	send TOPIC FIRST COUNT      sends numbered records and waits; answers with the distinct results
//	begin, commit               of a transaction
//	consumer SERVERS TOPIC      subscribes, in the group that is named like the topic
//	await EVENT                 polls until then; answers with the events so far
//	close                       closes the producer and the consumer
//
// A producer in mode once does not retry. One in mode twice retries once, and its requests time out
// after a second. Neither is idempotent. The events are assigned, revoked, lost, read-NUMBER and errors.
package faults
