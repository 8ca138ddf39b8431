package brokerport

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// transactionalNode is a Node whose logs take part in transactions, as those of *brokers.Node do.
type transactionalNode interface {
	WriteTxnMarkers(markers []brokers.TxnMarker, timeout time.Duration, reply func([][]kafka.ErrorCode))
	DescribeProducers(partitions []kafka.TopicPartition, reply func([]brokers.ActiveProducers))
}

// writeTxnMarkers ends transactions, for their coordinator or for an administrator who aborts one.
func (l *Listener) writeTxnMarkers(r *wire.Request, req *kmsg.WriteTxnMarkersRequest) {
	markers := make([]brokers.TxnMarker, len(req.Markers))
	for i, m := range req.Markers {
		markers[i].Marker = commitlog.Marker{ProducerID: m.ProducerID, ProducerEpoch: m.ProducerEpoch, CoordinatorEpoch: m.CoordinatorEpoch, Committed: m.Committed}
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				markers[i].Partitions = append(markers[i].Partitions, kafka.TopicPartition{Topic: t.Topic, Partition: p})
			}
		}
	}
	l.node.(transactionalNode).WriteTxnMarkers(markers, 0, func(codes [][]kafka.ErrorCode) {
		replyLater(r, func() kmsg.Response { return markersAnswer(req, codes) })
	})
}

// markersAnswer has one entry for each producer id, because Kafka's coordinator looks at only one.
func markersAnswer(req *kmsg.WriteTxnMarkersRequest, codes [][]kafka.ErrorCode) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.WriteTxnMarkersResponse)
	entries := map[int64]int{}
	for i, m := range req.Markers {
		at, ok := entries[m.ProducerID]
		if !ok {
			at, entries[m.ProducerID] = len(resp.Markers), len(resp.Markers)
			resp.Markers = append(resp.Markers, kmsg.WriteTxnMarkersResponseMarker{ProducerID: m.ProducerID})
		}
		left := codes[i]
		for _, t := range m.Topics {
			topic := kmsg.WriteTxnMarkersResponseMarkerTopic{Topic: t.Topic}
			for j, p := range t.Partitions {
				topic.Partitions = append(topic.Partitions, kmsg.WriteTxnMarkersResponseMarkerTopicPartition{Partition: p, ErrorCode: int16(left[j])})
			}
			left = left[len(t.Partitions):]
			resp.Markers[at].Topics = append(resp.Markers[at].Topics, topic)
		}
	}
	return resp
}
