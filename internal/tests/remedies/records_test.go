package remedies

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// record is one that was written with acks=all and acknowledged.
type record struct {
	kafka.TopicPartition
	value   []byte           // unique, so that it can be found in files and responses
	holders []kafka.BrokerID // whose disks had it when the remedies began, or when it was written after that
	givenUp bool             // the trouble destroyed it, or a remedy said that it is lost
}

// request sends one request to a broker. Unlike a client, it never retries and caches nothing.
func (c *trial) request(id kafka.BrokerID, req kmsg.Request) (kmsg.Response, error) {
	conn, err := c.dial(c.t.Context(), "tcp", hostName(id)+":9092")
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	if _, err := conn.Write(new(kmsg.RequestFormatter).AppendRequest(nil, req, 1)); err != nil {
		return nil, err
	}
	var header struct{ Size, Correlation int32 }
	if err := binary.Read(conn, binary.BigEndian, &header); err != nil {
		return nil, err
	}
	body, resp := make([]byte, header.Size-4), req.ResponseKind()
	if _, err := io.ReadFull(conn, body); err != nil {
		return nil, err
	}
	if req.IsFlexible() {
		body = body[1:] // the header has no tagged fields
	}
	return resp, resp.ReadFrom(body)
}

func batchOf(value []byte) []byte {
	r := kmsg.Record{Value: value}
	r.Length = int32(len(r.AppendTo(nil)) - 1)
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{Magic: 2, FirstTimestamp: now, MaxTimestamp: now, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: 1, Records: r.AppendTo(nil)}
	data := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(data[8:], uint32(len(data)-12))
	binary.BigEndian.PutUint32(data[17:], crc32.Checksum(data[21:], crc32.MakeTable(crc32.Castagnoli)))
	return data
}

// produce writes a record to the leader that ZooKeeper names.
func (c *trial) produce(tp kafka.TopicPartition) error {
	state, _ := c.state(tp)
	return c.produceAt(state.Leader, tp)
}

func (c *trial) produceAt(leader kafka.BrokerID, tp kafka.TopicPartition) error {
	c.written++
	value := fmt.Appendf(nil, "<record %d>", c.written)
	resp, err := c.request(leader, &kmsg.ProduceRequest{Version: 7, Acks: -1, TimeoutMillis: 1000, Topics: []kmsg.ProduceRequestTopic{{
		Topic: tp.Topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: tp.Partition, Records: batchOf(value)}}}}})
	if err == nil {
		err = kerr.ErrorForCode(resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
	}
	if err == nil {
		c.records = append(c.records, &record{TopicPartition: tp, value: value, holders: c.holders(tp, value)})
	}
	return err
}

// produceAll writes to every partition that takes a write.
func (c *trial) produceAll() {
	for _, tp := range c.partitions() {
		_ = c.produce(tp)
	}
}

// consume returns all that the leader serves.
func (c *trial) consume(tp kafka.TopicPartition) ([]byte, error) {
	state, _ := c.state(tp)
	return c.consumeAt(state.Leader, tp)
}

func (c *trial) consumeAt(leader kafka.BrokerID, tp kafka.TopicPartition) ([]byte, error) {
	resp, err := c.request(leader, &kmsg.FetchRequest{Version: 6, ReplicaID: -1, MaxBytes: 1 << 20, Topics: []kmsg.FetchRequestTopic{{
		Topic: tp.Topic, Partitions: []kmsg.FetchRequestTopicPartition{{Partition: tp.Partition, PartitionMaxBytes: 1 << 20}}}}})
	if err != nil {
		return nil, err
	}
	row := resp.(*kmsg.FetchResponse).Topics[0].Partitions[0]
	return row.RecordBatches, kerr.ErrorForCode(row.ErrorCode)
}

// log returns a replica's only segment, also if its broker is down.
func (c *trial) log(id kafka.BrokerID, tp kafka.TopicPartition) []byte { return c.logIn(id, tp, "") }

// logIn is log for the directories whose paths have a suffix.
func (c *trial) logIn(id kafka.BrokerID, tp kafka.TopicPartition, suffix string) []byte {
	for _, dir := range c.hosts[id].options.LogDirs {
		if data, err := os.ReadFile(filepath.Join(dir+suffix, tp.String(), "00000000000000000000.log")); err == nil {
			return data
		}
	}
	return nil
}

// holders returns the brokers whose disks have a record.
func (c *trial) holders(tp kafka.TopicPartition, value []byte) []kafka.BrokerID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.hosts)), func(id kafka.BrokerID) bool { return !bytes.Contains(c.log(id, tp), value) })
}

// counts reports whether the records on a broker's disks can still be saved.
func (c *trial) counts(id kafka.BrokerID) bool { return c.up(id) || c.exists(id) }

// takeStock notes who holds each record before the first remedy. What is on the disks of no broker that
// lives or can come back was lost by the trouble, and no remedy can be blamed for it.
func (c *trial) takeStock() {
	for _, r := range c.records {
		r.holders = c.holders(r.TopicPartition, r.value)
		r.givenUp = r.givenUp || !slices.ContainsFunc(r.holders, c.counts)
	}
}

func (c *trial) giveUp(match func(*record) bool) {
	for _, r := range c.records {
		r.givenUp = r.givenUp || match(r)
	}
}

func (c *trial) expected() []*record {
	return slicesx.Filter(c.records, func(r *record) bool { return !r.givenUp && !slices.Contains(c.deleted, r.Topic) })
}

// checkDisks fails the test if the last copy of a record is gone. Unlike checkRecords, it needs no leaders.
func (c *trial) checkDisks() {
	for _, r := range c.expected() {
		if !slices.ContainsFunc(c.holders(r.TopicPartition, r.value), c.counts) {
			c.t.Fatalf("LOST: %s of %s was on brokers %v, and is on none that is left", r.value, r.TopicPartition, r.holders)
		}
	}
}

// checkRecords fails the test unless the leaders serve every record that was not given up.
func (c *trial) checkRecords(when string) {
	served := map[kafka.TopicPartition][]byte{}
	for _, r := range c.expected() {
		var err error
		if served[r.TopicPartition] == nil {
			served[r.TopicPartition], err = c.consume(r.TopicPartition)
		}
		if !bytes.Contains(served[r.TopicPartition], r.value) {
			c.t.Fatalf("LOST %s: %s of %s was on brokers %v, is on %v, and is not served (%v)", when, r.value, r.TopicPartition, r.holders, c.holders(r.TopicPartition, r.value), err)
		}
	}
}
