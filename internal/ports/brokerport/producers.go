package brokerport

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// describeProducers lists the producers of partitions, with their open transactions.
func (l *Listener) describeProducers(r *wire.Request, req *kmsg.DescribeProducersRequest) {
	var ask []kafka.TopicPartition
	at := map[kafka.TopicPartition]int{} // a repeated partition costs the broker's loop nothing
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Topic, Partition: p}
			if _, ok := at[tp]; !ok {
				at[tp], ask = len(ask), append(ask, tp)
			}
		}
	}
	l.node.(transactionalNode).DescribeProducers(ask, func(answers []brokers.ActiveProducers) {
		replyLater(r, func() kmsg.Response {
			resp := req.ResponseKind().(*kmsg.DescribeProducersResponse)
			for _, t := range req.Topics {
				topic := kmsg.DescribeProducersResponseTopic{Topic: t.Topic}
				for _, p := range t.Partitions {
					tp := kafka.TopicPartition{Topic: t.Topic, Partition: p}
					topic.Partitions = append(topic.Partitions, producersRow(tp, answers[at[tp]]))
				}
				resp.Topics = append(resp.Topics, topic)
			}
			return resp
		})
	})
}

func producersRow(tp kafka.TopicPartition, a brokers.ActiveProducers) kmsg.DescribeProducersResponseTopicPartition {
	row := kmsg.DescribeProducersResponseTopicPartition{Partition: tp.Partition, ErrorCode: int16(a.Error)}
	if why := kafka.ValidTopicName(tp.Topic); why != "" {
		row.ErrorCode, row.ErrorMessage = int16(kafka.InvalidTopicException), &why
	}
	for _, p := range a.Producers {
		row.ActiveProducers = append(row.ActiveProducers, kmsg.DescribeProducersResponseTopicPartitionActiveProducer{
			ProducerID: p.ProducerID, ProducerEpoch: int32(p.ProducerEpoch), LastSequence: p.LastSequence, LastTimestamp: p.LastTimestamp,
			CoordinatorEpoch: p.CoordinatorEpoch, CurrentTxnStartOffset: p.CurrentTxnStartOffset})
	}
	return row
}
