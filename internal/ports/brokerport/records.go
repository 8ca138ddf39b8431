package brokerport

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// deleteRecords advances log start offsets. Of duplicate partitions, the last one counts.
func (l *Listener) deleteRecords(r *wire.Request, req *kmsg.DeleteRecordsRequest) {
	here := map[kafka.TopicPartition]brokers.LowWatermark{}
	ask := map[kafka.TopicPartition]int64{}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			switch {
			case l.partitionOf(tp) == nil:
				here[tp] = brokers.LowWatermark{Error: kafka.UnknownTopicOrPartition, Offset: -1}
			case internalTopic(t.Topic):
				here[tp] = brokers.LowWatermark{Error: kafka.InvalidTopicException, Offset: -1}
			case p.Offset < -1:
				here[tp] = brokers.LowWatermark{Error: kafka.OffsetOutOfRange, Offset: -1}
			default:
				ask[tp] = p.Offset
			}
		}
	}
	answer := func(got map[kafka.TopicPartition]brokers.LowWatermark) {
		replyLater(r, func() kmsg.Response {
			resp := req.ResponseKind().(*kmsg.DeleteRecordsResponse)
			for _, t := range req.Topics {
				out := kmsg.NewDeleteRecordsResponseTopic()
				out.Topic = t.Topic
				for _, p := range t.Partitions {
					tp := kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}
					low, ok := got[tp]
					if !ok {
						low, ok = here[tp]
					}
					if !ok {
						low = brokers.LowWatermark{Error: kafka.UnknownServerError, Offset: -1}
					}
					row := kmsg.NewDeleteRecordsResponseTopicPartition()
					row.Partition, row.ErrorCode, row.LowWatermark = p.Partition, int16(low.Error), low.Offset
					out.Partitions = append(out.Partitions, row)
				}
				resp.Topics = append(resp.Topics, out)
			}
			return resp
		})
	}
	if len(ask) == 0 {
		answer(nil)
		return
	}
	l.node.DeleteRecords(ask, time.Duration(max(req.TimeoutMillis, 0))*time.Millisecond, answer)
}
