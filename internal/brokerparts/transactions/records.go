package transactions

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// maxID is the longest transactional id that a record holds, in bytes.
const maxID = 1<<15 - 1

func encodeKey(id string) []byte {
	k := kmsg.TxnMetadataKey{TransactionalID: id}
	return k.AppendTo(nil)
}

// encodeValue writes version 0, as Kafka 3.9.1 does in ZooKeeper mode.
func encodeValue(s stored) []byte {
	v := kmsg.TxnMetadataValue{ProducerID: s.producerID, ProducerEpoch: s.epoch, TimeoutMillis: s.timeoutMillis,
		State: kmsg.TransactionState(s.state), LastUpdateTimestamp: s.updated, StartTimestamp: s.started}
	if s.state != empty {
		v.Topics = []kmsg.TxnMetadataValueTopic{} // Kafka cannot read null here
	}
	for topic, partitions := range ByTopic(s.partitions) {
		v.Topics = append(v.Topics, kmsg.TxnMetadataValueTopic{Topic: topic, Partitions: partitions})
	}
	return v.AppendTo(nil)
}

// decodeValue reads versions 0 and 1, and refuses what no coordinator writes.
func decodeValue(src []byte) (stored, error) {
	if len(src) < 2 {
		return stored{}, errors.New("its value has no version")
	}
	if version := int16(binary.BigEndian.Uint16(src)); version != 0 && version != 1 {
		return stored{}, fmt.Errorf("its value has the unknown version %d", version)
	}
	var v kmsg.TxnMetadataValue
	if err := v.ReadFrom(src); err != nil {
		return stored{}, fmt.Errorf("its value: %w", err)
	}
	s := stored{producerID: v.ProducerID, epoch: v.ProducerEpoch, timeoutMillis: v.TimeoutMillis, state: state(v.State),
		started: v.StartTimestamp, updated: v.LastUpdateTimestamp}
	switch {
	case s.state < empty || s.state > completeAbort:
		return stored{}, fmt.Errorf("its value has the state %d, which is never stored", v.State)
	case s.producerID < 0 || s.epoch < 0 || s.timeoutMillis <= 0:
		return stored{}, fmt.Errorf("its value has producer id %d, epoch %d and a timeout of %d ms", s.producerID, s.epoch, s.timeoutMillis)
	case s.state.idle():
		return s, nil
	}
	for _, t := range v.Topics {
		s.partitions = appendPartitions(s.partitions, t.Topic, t.Partitions)
	}
	s.partitions = union(s.partitions, nil)
	return s, nil
}

func appendPartitions(to []kafka.TopicPartition, topic string, partitions []int32) []kafka.TopicPartition {
	for _, n := range partitions {
		to = append(to, kafka.TopicPartition{Topic: topic, Partition: n})
	}
	return to
}

// ByTopic yields the topics of a sorted list, each with its partition numbers.
func ByTopic(sorted []kafka.TopicPartition) iter.Seq2[string, []int32] {
	return func(yield func(string, []int32) bool) {
		for i := 0; i < len(sorted); {
			topic := sorted[i].Topic
			var partitions []int32
			for ; i < len(sorted) && sorted[i].Topic == topic; i++ {
				partitions = append(partitions, sorted[i].Partition)
			}
			if !yield(topic, partitions) {
				return
			}
		}
	}
}
