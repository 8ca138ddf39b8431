package incidents

import (
	"context"
	"encoding/binary"
	"hash/crc32"
	"net"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// requestTimeout ends before a producer's second next beat, so that it loses no more time to a broker that hangs.
const requestTimeout = 1800 * time.Millisecond

// client sends single requests. A client library would add its own pauses to the times that are measured.
// It is for one goroutine.
type client struct {
	dial  dialer
	conns map[string]*wire.Conn
}

func newClient(dial dialer) *client { return &client{dial, map[string]*wire.Conn{}} }

func (c *client) close() {
	for _, conn := range c.conns {
		conn.Close()
	}
}

// ask returns nil if there is no answer.
func ask[R kmsg.Response](c *client, address string, req kmsg.Request) (none R) {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	if c.conns[address] == nil {
		conn, err := wire.Dial(ctx, address, wire.DialOptions{ClientID: "incidents", Dialer: c.dial})
		if err != nil {
			return none
		}
		c.conns[address] = conn
	}
	resp, err := c.conns[address].Request(ctx, req)
	if err != nil {
		c.conns[address].Close()
		delete(c.conns, address)
		return none
	}
	return resp.(R)
}

// view is what one broker tells clients.
type view struct {
	controller string           // its address; "" if there is none
	nodes      map[party]string // the addresses of the brokers that it lists
	leaders    map[kafka.TopicPartition]leadership
}

type leadership struct {
	leader kafka.BrokerID
	epoch  int32
}

func (c *client) metadata(address string) view {
	v := view{nodes: map[party]string{}, leaders: map[kafka.TopicPartition]leadership{}}
	resp := ask[*kmsg.MetadataResponse](c, address, &kmsg.MetadataRequest{Version: 7})
	if resp == nil {
		return v
	}
	for _, b := range resp.Brokers {
		v.nodes[party(b.NodeID)] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
	}
	v.controller = v.nodes[party(resp.ControllerID)]
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			v.leaders[kafka.TopicPartition{Topic: *t.Topic, Partition: p.Partition}] = leadership{kafka.BrokerID(p.Leader), p.LeaderEpoch}
		}
	}
	return v
}

// leads reports whether a broker acts as the leader of a partition.
func (c *client) leads(address string, tp kafka.TopicPartition) bool {
	const consumer, earliest = -1, -2
	resp := ask[*kmsg.ListOffsetsResponse](c, address, &kmsg.ListOffsetsRequest{Version: 1, ReplicaID: consumer, Topics: []kmsg.ListOffsetsRequestTopic{{
		Topic: tp.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: tp.Partition, Timestamp: earliest}}}}})
	return resp != nil && resp.Topics[0].Partitions[0].ErrorCode == 0
}

// describeFails reports whether a broker answers DescribeConfigs for a topic with a certain error.
func (c *client) describeFails(address, topic string, with kafka.ErrorCode) bool {
	resp := ask[*kmsg.DescribeConfigsResponse](c, address, &kmsg.DescribeConfigsRequest{Version: 1, Resources: []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{"cleanup.policy"}}}})
	return resp != nil && kafka.ErrorCode(resp.Resources[0].ErrorCode) == with
}

// createTopic asks for a topic of one partition, and does not wait for its leader.
func (c *client) createTopic(controller, name string, on kafka.BrokerID) {
	ask[*kmsg.CreateTopicsResponse](c, controller, &kmsg.CreateTopicsRequest{Version: 3, Topics: []kmsg.CreateTopicsRequestTopic{{
		Topic: name, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{int32(on)}}}}}})
}

// electUnclean reports whether the controller has taken the request, and how many leaders it has elected.
func (c *client) electUnclean(controller string, tps []kafka.TopicPartition) (elected int32, taken bool) {
	req := &kmsg.ElectLeadersRequest{Version: 1, ElectionType: 1, TimeoutMillis: int32(requestTimeout.Milliseconds())}
	for _, tp := range tps {
		req.Topics = append(req.Topics, kmsg.ElectLeadersRequestTopic{Topic: tp.Topic, Partitions: []int32{tp.Partition}})
	}
	resp := ask[*kmsg.ElectLeadersResponse](c, controller, req)
	if resp == nil || resp.ErrorCode != 0 {
		return 0, false
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 {
				elected++
			}
		}
	}
	return elected, true
}

// produce writes a batch to each partition, and returns those that the broker has acknowledged.
func (c *client) produce(address string, acks int16, values map[kafka.TopicPartition][]string) (acknowledged []kafka.TopicPartition) {
	byTopic := map[string][]kmsg.ProduceRequestTopicPartition{}
	for tp, batch := range values {
		byTopic[tp.Topic] = append(byTopic[tp.Topic], kmsg.ProduceRequestTopicPartition{Partition: tp.Partition, Records: encodeBatch(batch)})
	}
	req := &kmsg.ProduceRequest{Version: 7, Acks: acks, TimeoutMillis: 800}
	for topic, partitions := range byTopic {
		req.Topics = append(req.Topics, kmsg.ProduceRequestTopic{Topic: topic, Partitions: partitions})
	}
	resp := ask[*kmsg.ProduceResponse](c, address, req)
	if resp == nil {
		return nil
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 {
				acknowledged = append(acknowledged, kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition})
			}
		}
	}
	return acknowledged
}

func encodeBatch(values []string) []byte {
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{Magic: 2, FirstTimestamp: now, MaxTimestamp: now, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
		NumRecords: int32(len(values)), LastOffsetDelta: int32(len(values) - 1)}
	for i, value := range values {
		r := kmsg.Record{OffsetDelta: int32(i), Value: []byte(value)}
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		batch.Records = r.AppendTo(batch.Records)
	}
	data := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(data[8:], uint32(len(data)-12))
	binary.BigEndian.PutUint32(data[17:], crc32.Checksum(data[21:], crc32.MakeTable(crc32.Castagnoli)))
	return data
}

// consume returns the values that a broker serves of a partition.
func (c *client) consume(address string, tp kafka.TopicPartition) map[string]bool {
	values := map[string]bool{}
	for offset := int64(0); ; {
		resp := ask[*kmsg.FetchResponse](c, address, &kmsg.FetchRequest{Version: 6, ReplicaID: -1, MaxBytes: 1 << 20, Topics: []kmsg.FetchRequestTopic{{
			Topic: tp.Topic, Partitions: []kmsg.FetchRequestTopicPartition{{Partition: tp.Partition, FetchOffset: offset, PartitionMaxBytes: 1 << 20}}}}})
		if resp == nil || len(resp.Topics) == 0 {
			return values
		}
		got, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: offset}, &resp.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
		if len(got.Records) == 0 {
			return values
		}
		for _, r := range got.Records {
			values[string(r.Value)] = true
		}
		offset = next
	}
}
