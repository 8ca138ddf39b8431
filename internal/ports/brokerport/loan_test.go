package brokerport_test

import (
	"bytes"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Batches that are large enough for reused buffers stay whole on their way from producers to a
// leader's files, to a follower's, and to consumers, while other connections use the same buffers.
func TestLargeBatchesThroughReusedBuffers(t *testing.T) {
	const batches, size = 20, 20 << 10
	pair := leaderAndFollower(t)
	value := func(partition int32, i int) string {
		return strings.Repeat(string(rune('!'+int(partition)*batches+i)), size)
	}
	var all sync.WaitGroup
	for p := range orders.n {
		producer, consumer := dial(t, pair[0]), dial(t, pair[1])
		all.Go(func() {
			for i := range batches {
				req := produceTo(brokers.AcksAll, orders.name, p, batch(value(p, i)))
				req.Version, req.TimeoutMillis = 9, 60_000
				if resp, err := producer.Request(t.Context(), req); err != nil || resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode != 0 {
					t.Errorf("batch %d of partition %d: %+v, %v", i, p, resp, err)
					return
				}
			}
		})
		all.Go(func() {
			for i := 0; i < batches && !t.Failed(); {
				req := plainFetch(orders.name, p, int64(i))
				req.Version, req.MinBytes, req.MaxWaitMillis = 11, 1, 100
				resp, err := consumer.Request(t.Context(), req)
				if err != nil {
					t.Error(err)
					return
				}
				row := resp.(*kmsg.FetchResponse).Topics[0].Partitions[0]
				if code := kafka.ErrorCode(row.ErrorCode); code != kafka.NoError && code != kafka.OffsetNotAvailable {
					t.Errorf("fetch of batch %d of partition %d: %s", i, p, code)
					return
				}
				for b, err := range commitlog.Batches(row.RecordBatches) {
					if err != nil || !b.CheckCRC() || !bytes.Contains(b, []byte(value(p, i))) {
						t.Errorf("batch %d of partition %d is not what was produced: %v", i, p, err)
						return
					}
					i++
				}
			}
		})
	}
	all.Wait()
}

// leaderAndFollower starts two brokers on disk. The second follows the first over a connection.
func leaderAndFollower(t *testing.T) []*broker {
	var pair []*broker
	var live []kafka.Broker
	ids := []kafka.BrokerID{1, 2}
	for _, id := range ids {
		leaders := brokerport.NewLeaders(brokerport.LeadersOptions{Self: id, Version: kafka.ProtocolVersion{Major: 3, Minor: 9}, Listener: listener})
		t.Cleanup(leaders.Close)
		dir := t.TempDir()
		b := start(t, brokerOptions{id: id, leaders: leaders, change: func(o *brokers.Options) {
			o.Logs.Dirs, o.ReplicaFetchWait = []string{dir}, 10*time.Millisecond
		}})
		pair, live = append(pair, b), append(live, b.asBroker())
	}
	header := control.Header{ControllerID: 1, ControllerEpoch: 1, BrokerEpoch: -1}
	for _, b := range pair {
		var states []*control.PartitionState
		for n := range orders.n {
			states = append(states, &control.PartitionState{TopicPartition: kafka.TopicPartition{Topic: orders.name, Partition: n}, TopicID: orders.id, IsNew: true,
				Leadership:        kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: 1, ISR: slices.Clone(ids)}, ControllerEpoch: 1},
				ReplicaAssignment: kafka.ReplicaAssignment{Replicas: ids}})
		}
		b.control(t, &control.UpdateMetadataRequest{Header: header, Metadata: &control.Metadata{LiveBrokers: live, Partitions: states}})
		b.control(t, &control.LeaderAndISRRequest{Header: header, Partitions: states, LiveLeaders: []control.LiveLeader{{ID: 1}}})
	}
	return pair
}
