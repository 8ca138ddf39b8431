package brokerport

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/ports/readers"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// readerOf returns the connection of a consumer's Fetch. It is nil for a follower, and if nobody follows the readers.
func (l *Listener) readerOf(r *wire.Request) *readers.Connection {
	connection := r.Connection
	if l.readers == nil || connection == nil || !fromConsumer(r.Kafka.(*kmsg.FetchRequest)) {
		return nil
	}
	reader, known := connection.Kept.(*readers.Connection)
	if !known {
		readCommitted := r.Kafka.(*kmsg.FetchRequest).IsolationLevel == 1
		reader = l.readers.Open(connection.Context, l.node.ID(), r.ClientID, readCommitted)
		connection.Kept = reader
	}
	return reader
}

func fromConsumer(req *kmsg.FetchRequest) bool { return req.ReplicaID < 0 && req.ReplicaState.ID < 0 }

// noteReads notes the partitions that a consumer may read. rows has all those of its fetch session.
func (l *Listener) noteReads(r *wire.Request, rows []fetchedRow) {
	reader := l.readerOf(r)
	for i := range rows {
		if rows[i].result.Error != kafka.TopicAuthorizationFailed {
			reader.Fetched(kafka.TopicPartition{Topic: rows[i].topic, Partition: rows[i].row.partition})
		}
	}
}

// noteReadsBeforeFaults is noteReads for a Fetch that a fault may hold up or refuse. Its consumer knows where to start
// all the same.
func (l *Listener) noteReadsBeforeFaults(r *wire.Request) {
	reader := l.readerOf(r)
	for _, part := range l.partsOf(r.Kafka) {
		reader.Fetched(kafka.TopicPartition{Topic: part.Topic, Partition: part.Partition})
	}
}
