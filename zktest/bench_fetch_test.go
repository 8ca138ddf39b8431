package zktest_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// consumerFetch asks for the first partitions of a topic, and does not wait for records.
func consumerFetch(topic string, partitions int32) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.ReplicaID, req.Topics = 11, -1, []kmsg.FetchRequestTopic{{Topic: topic}}
	for n := range partitions {
		row := kmsg.NewFetchRequestTopicPartition()
		row.Partition, row.PartitionMaxBytes = n, 1<<20
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, row)
	}
	return req
}

// BenchmarkConsumerFetch measures a consumer's Fetch of 50 empty partitions, where the cost of a request shows most.
func BenchmarkConsumerFetch(b *testing.B) {
	c := zktest.StartCluster(b, zktest.Fixture(), zktest.InMemory(), zktest.Brokers(1), zktest.Topic("orders", 50, 1))
	conn, err := wire.Dial(b.Context(), c.Bootstrap()[0], wire.DialOptions{ClientID: "shop", Dialer: c.DialKafka})
	check(b, err)
	defer conn.Close()
	req := consumerFetch("orders", 50)
	b.ReportAllocs()
	for b.Loop() {
		_, err := conn.Request(b.Context(), req)
		check(b, err)
	}
}
