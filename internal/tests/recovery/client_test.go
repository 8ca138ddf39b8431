package recovery

import (
	"encoding/binary"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// ask sends one request to a broker. Unlike a client, it never retries and caches nothing.
func ask[R kmsg.Response](s *site, id kafka.BrokerID, req kmsg.Request) (resp R, err error) {
	conn, err := s.network.Dial(s.t.Context(), "tcp", hostName(id)+":9092")
	if err != nil {
		return resp, err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	var size uint32
	if _, err = conn.Write(new(kmsg.RequestFormatter).AppendRequest(nil, req, 1)); err == nil {
		err = binary.Read(conn, binary.BigEndian, &size)
	}
	frame := make([]byte, size)
	if err == nil {
		_, err = io.ReadFull(conn, frame)
	}
	if err != nil {
		return resp, err
	}
	header := 4
	if req.IsFlexible() {
		header++
	}
	resp = req.ResponseKind().(R)
	return resp, resp.ReadFrom(frame[header:])
}

// admin sends a request to the controller. Its effect is read from ZooKeeper, since many are refused.
func (s *site) admin(req kmsg.Request) {
	_, err := ask[kmsg.Response](s, s.controller(), req)
	s.must(err)
}

func (s *site) newProducerID(broker kafka.BrokerID) (int64, error) {
	resp, err := ask[*kmsg.InitProducerIDResponse](s, broker, &kmsg.InitProducerIDRequest{Version: 1})
	if err != nil {
		return 0, err
	}
	return resp.ProducerID, kerr.ErrorForCode(resp.ErrorCode)
}

const acksAll = -1

// produce returns the offset of a batch.
func (s *site) produce(tp kafka.TopicPartition, batch []byte, acks int16) (int64, error) {
	var transaction *string
	if commitlog.Batch(batch).Transactional() {
		transaction = kmsg.StringPtr("writer")
	}
	resp, err := ask[*kmsg.ProduceResponse](s, s.state(tp).Leader, &kmsg.ProduceRequest{Version: 7, TransactionID: transaction, Acks: acks, TimeoutMillis: 200,
		Topics: []kmsg.ProduceRequestTopic{{Topic: tp.Topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: tp.Partition, Records: batch}}}}})
	if err != nil {
		return 0, err
	}
	row := resp.Topics[0].Partitions[0]
	return row.BaseOffset, kerr.ErrorForCode(row.ErrorCode)
}

// fetch returns the values that one replica serves from an offset on.
func (s *site) fetch(id kafka.BrokerID, tp kafka.TopicPartition, from int64) (map[int64]string, error) {
	values := map[int64]string{}
	for {
		resp, err := ask[*kmsg.FetchResponse](s, id, &kmsg.FetchRequest{Version: 11, ReplicaID: -1, MaxBytes: 1 << 20, SessionEpoch: -1, Topics: []kmsg.FetchRequestTopic{{
			Topic: tp.Topic, Partitions: []kmsg.FetchRequestTopicPartition{{Partition: tp.Partition, FetchOffset: from, CurrentLeaderEpoch: -1, PartitionMaxBytes: 1 << 20}}}}})
		if err != nil {
			return values, err
		}
		got, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: from}, &resp.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
		if next <= from {
			return values, got.Err
		}
		for _, r := range got.Records {
			values[r.Offset] = string(r.Value)
		}
		from = next
	}
}

// logStart returns the leader's first offset, or 0 if it does not answer.
func (s *site) logStart(tp kafka.TopicPartition) int64 {
	resp, err := ask[*kmsg.ListOffsetsResponse](s, s.state(tp).Leader, &kmsg.ListOffsetsRequest{Version: 1, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{
		Topic: tp.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: tp.Partition, Timestamp: -2}}}}})
	if err != nil {
		return 0
	}
	return max(resp.Topics[0].Partitions[0].Offset, 0)
}

// The group commits offsets of a topic that is never deleted.
const group, groupTopic = "readers", "a"

var offsetsPartition = kafka.TopicPartition{Topic: kafka.OffsetsTopic}

func (s *site) commit(offset int64) error {
	resp, err := ask[*kmsg.OffsetCommitResponse](s, s.state(offsetsPartition).Leader, &kmsg.OffsetCommitRequest{Version: 5, Group: group, Generation: -1,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: groupTopic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}}}}})
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

func (s *site) committed() int64 {
	resp, err := ask[*kmsg.OffsetFetchResponse](s, s.state(offsetsPartition).Leader, &kmsg.OffsetFetchRequest{Version: 5, Group: group,
		Topics: []kmsg.OffsetFetchRequestTopic{{Topic: groupTopic, Partitions: []int32{0}}}})
	s.must(err)
	s.must(kerr.ErrorForCode(resp.ErrorCode))
	return resp.Topics[0].Partitions[0].Offset
}
