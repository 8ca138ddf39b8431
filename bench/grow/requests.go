//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"reflect"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const group = "readers"

// requests names all topics or partitions in each request, or one user or group for each topic.
// The commands send those that reassign and elect.
var requests = []step{
	call("CreateTopics", func(ctx context.Context, a *kadm.Client, c *cluster) (any, error) {
		return a.CreateTopics(ctx, int32(c.partitions), 2, nil, c.topics...)
	}),
	query("Metadata", func(ctx context.Context, _ *kadm.Client, c *cluster) (any, error) {
		req := kmsg.NewPtrMetadataRequest()
		for _, topic := range c.topics {
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
		}
		return req.RequestWith(ctx, c.client)
	}),
	producer,
	produce,
	query("ListOffsets", func(ctx context.Context, a *kadm.Client, c *cluster) (any, error) {
		return a.ListEndOffsets(ctx, c.topics...)
	}),
	query("DescribeLogDirs", func(ctx context.Context, a *kadm.Client, c *cluster) (any, error) {
		return a.DescribeAllLogDirs(ctx, c.offsets().TopicsSet())
	}),
	query("DescribeProducers", func(ctx context.Context, a *kadm.Client, c *cluster) (any, error) {
		return a.DescribeProducers(ctx, c.offsets().TopicsSet())
	}),
	query("ListPartitionReassignments", func(ctx context.Context, a *kadm.Client, c *cluster) (any, error) {
		return a.ListPartitionReassignments(ctx, c.offsets().TopicsSet())
	}),
	commitOffsets,
	query("OffsetFetch", func(ctx context.Context, a *kadm.Client, _ *cluster) (any, error) {
		return a.FetchOffsets(ctx, group)
	}),
	call("OffsetDelete", func(ctx context.Context, a *kadm.Client, c *cluster) (any, error) {
		return a.DeleteOffsets(ctx, group, c.offsets().TopicsSet())
	}),
	manyGroups,
	query("ListGroups", func(ctx context.Context, a *kadm.Client, _ *cluster) (any, error) {
		return a.ListGroups(ctx)
	}),
	query("DescribeGroups", func(ctx context.Context, a *kadm.Client, c *cluster) (any, error) {
		return a.DescribeGroups(ctx, c.topics...)
	}),
	call("DeleteGroups", func(ctx context.Context, a *kadm.Client, c *cluster) (any, error) {
		return a.DeleteGroups(ctx, c.topics...)
	}),
	call("DeleteRecords", func(ctx context.Context, a *kadm.Client, c *cluster) (any, error) {
		return a.DeleteRecords(ctx, c.offsets())
	}),
	call("IncrementalAlterConfigs", func(ctx context.Context, a *kadm.Client, c *cluster) (any, error) {
		return a.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new("86400000")}}, c.topics...)
	}),
	call("AlterConfigs", func(ctx context.Context, a *kadm.Client, c *cluster) (any, error) {
		return a.AlterTopicConfigsState(ctx, []kadm.AlterConfig{{Name: "segment.ms", Value: new("86400000")}}, c.topics...)
	}),
	query("DescribeConfigs", func(ctx context.Context, a *kadm.Client, c *cluster) (any, error) {
		return a.DescribeTopicConfigs(ctx, c.topics...)
	}),
	call("AlterClientQuotas", func(ctx context.Context, a *kadm.Client, c *cluster) (any, error) {
		var entries []kadm.AlterClientQuotaEntry
		for _, user := range c.topics {
			entries = append(entries, kadm.AlterClientQuotaEntry{
				Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &user}},
				Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1e6}},
			})
		}
		return a.AlterClientQuotas(ctx, entries)
	}),
	query("DescribeClientQuotas", func(ctx context.Context, a *kadm.Client, _ *cluster) (any, error) {
		return a.DescribeClientQuotas(ctx, false, nil)
	}),
	call("AlterUserSCRAMCredentials", func(ctx context.Context, a *kadm.Client, c *cluster) (any, error) {
		var users []kadm.UpsertSCRAM
		for _, user := range c.topics {
			users = append(users, kadm.UpsertSCRAM{
				User: user, Mechanism: kadm.ScramSha256, Iterations: 4096, Salt: []byte("salt"), SaltedPassword: make([]byte, 32),
			})
		}
		return a.AlterUserSCRAMs(ctx, nil, users)
	}),
	query("DescribeUserSCRAMCredentials", func(ctx context.Context, a *kadm.Client, c *cluster) (any, error) {
		return a.DescribeUserSCRAMs(ctx, c.topics...)
	}),
	call("CreateACLs", func(ctx context.Context, a *kadm.Client, c *cluster) (any, error) {
		return a.CreateACLs(ctx, readACLs(c.topics...))
	}),
	query("DescribeACLs", func(ctx context.Context, a *kadm.Client, _ *cluster) (any, error) {
		return a.DescribeACLs(ctx, readACLs())
	}),
	call("DeleteACLs", func(ctx context.Context, a *kadm.Client, c *cluster) (any, error) {
		return a.DeleteACLs(ctx, readACLs(c.topics...))
	}),
	call("CreatePartitions", func(ctx context.Context, a *kadm.Client, c *cluster) (any, error) {
		return a.UpdatePartitions(ctx, 2*c.partitions, c.topics...)
	}),
	call("DeleteTopics", func(ctx context.Context, a *kadm.Client, c *cluster) (any, error) {
		return a.DeleteTopics(ctx, c.topics...)
	}),
}

// produce sends each leader one request. A producer's number of requests would depend on timing.
var produce = call("Produce", func(ctx context.Context, a *kadm.Client, c *cluster) (any, error) {
	topics, err := a.ListTopics(ctx)
	if err != nil {
		return nil, err
	}
	batch := oneRecord()
	byLeader := map[int32][]kmsg.ProduceRequestTopic{}
	for _, name := range c.topics {
		for _, p := range topics[name].Partitions {
			byLeader[p.Leader] = append(byLeader[p.Leader], kmsg.ProduceRequestTopic{
				Topic: name, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: p.Partition, Records: batch}},
			})
		}
	}
	for leader, rows := range byLeader {
		resp, err := (&kmsg.ProduceRequest{Acks: -1, TimeoutMillis: int32(timeout.Milliseconds()), Topics: rows}).RequestWith(ctx, c.client.Broker(int(leader)))
		if err != nil {
			return nil, err
		}
		for _, topic := range resp.Topics {
			if err := kerr.ErrorForCode(topic.Partitions[0].ErrorCode); err != nil {
				return nil, err
			}
		}
	}
	return nil, nil
})

// producer writes a record to each partition as an application would, and so discovers the topics as it goes.
// With many topics, franz-go asks again and again for the metadata of all that it has met, so the server's
// work grows faster than the cluster.
var producer = step{name: "a producer", optional: true, run: func(c *cluster) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.client.OptValue(kgo.SeedBrokers).([]string)...),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RecordDeliveryTimeout(timeout))
	if err != nil {
		return err
	}
	defer client.Close()
	var records []*kgo.Record
	for _, topic := range c.topics {
		for p := range int32(c.partitions) {
			records = append(records, &kgo.Record{Topic: topic, Partition: p})
		}
	}
	return client.ProduceSync(context.Background(), records...).FirstErr()
}}

// oneRecord returns a record batch with an empty record.
func oneRecord() []byte {
	const lengthEnd, crcEnd = 12, 21 // each of these fields covers the bytes behind it
	var record kmsg.Record
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{
		Magic: 2, FirstTimestamp: now, MaxTimestamp: now, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
		NumRecords: 1, Records: record.AppendTo(nil),
	}
	encoded := batch.AppendTo(nil)
	batch.Length = int32(len(encoded) - lengthEnd)
	batch.CRC = int32(crc32.Checksum(encoded[crcEnd:], crc32.MakeTable(crc32.Castagnoli)))
	return batch.AppendTo(nil)
}

var commitOffsets = call("OffsetCommit", func(ctx context.Context, a *kadm.Client, c *cluster) (any, error) {
	return a.CommitOffsets(ctx, group, c.offsets())
})

var manyGroups = call("OffsetCommit of a group for each topic", func(ctx context.Context, a *kadm.Client, c *cluster) (any, error) {
	for topic, offsets := range c.offsets() {
		if err := a.CommitAllOffsets(ctx, topic, kadm.Offsets{topic: offsets}); err != nil {
			return nil, err
		}
	}
	return nil, nil
})

// offsets returns offset 1 of each partition.
func (c *cluster) offsets() kadm.Offsets {
	var all kadm.Offsets
	for _, topic := range c.topics {
		for p := range int32(c.partitions) {
			all.AddOffset(topic, p, 1, -1)
		}
	}
	return all
}

func readACLs(topics ...string) *kadm.ACLBuilder {
	return kadm.NewACLs().Topics(topics...).ResourcePatternType(kadm.ACLPatternLiteral).
		Allow("User:reader").AllowHosts("*").Operations(kadm.OpRead)
}

type sender func(context.Context, *kadm.Client, *cluster) (response any, err error)

// call sends a request that later steps may build on. Only the server's cost counts.
func call(name string, send sender) step {
	return step{name: name, run: func(c *cluster) error {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		response, err := send(ctx, c.adminClient(), c)
		return errors.Join(err, refusal(reflect.ValueOf(response)))
	}}
}

// query sends a request that changes nothing.
func query(name string, send sender) step {
	s := call(name, send)
	s.optional = true
	return s
}

// refusal returns the first Kafka error anywhere in a response. A refused request would look cheap.
func refusal(v reflect.Value) error {
	var parts []reflect.Value
	switch v.Kind() {
	case reflect.Interface, reflect.Pointer:
		if err, ok := v.Interface().(*kerr.Error); ok && err != nil {
			return fmt.Errorf("refused: %w", err)
		}
		parts = append(parts, v.Elem())
	case reflect.Map, reflect.Slice:
		for _, element := range v.Seq2() {
			parts = append(parts, element)
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				parts = append(parts, value)
			}
		}
	}
	for _, part := range parts {
		if err := refusal(part); err != nil {
			return err
		}
	}
	return nil
}
