package brokerport_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/control"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A transactional producer is refused for good only where no broker can serve it.
func TestTransactionsOfOtherBrokers(t *testing.T) {
	const state = "__transaction_state"
	for name, c := range map[string]struct {
		peer       []kmsg.Key
		find, init string
		asked      int32
	}{
		"a real broker":      {[]kmsg.Key{kmsg.ApiVersions, kmsg.FindCoordinator, kmsg.WriteTxnMarkers}, "COORDINATOR_NOT_AVAILABLE", "NOT_COORDINATOR", 1},
		"one that hangs up":  {nil, "COORDINATOR_NOT_AVAILABLE", "NOT_COORDINATOR", 0},
		"an emulated broker": {[]kmsg.Key{kmsg.ApiVersions, kmsg.FindCoordinator}, "CLUSTER_AUTHORIZATION_FAILED", "TRANSACTIONAL_ID_AUTHORIZATION_FAILED", 0},
	} {
		t.Run(name, func(t *testing.T) {
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			var o wire.ServerOptions
			for _, key := range c.peer {
				o.Table = append(o.Table, wire.APIVersion{Key: int16(key), VersionRange: kafka.VersionRange{Max: 3}})
			}
			var asked atomic.Int32
			defer wire.Serve(ln, wire.HandlerFunc(func(_ context.Context, r *wire.Request) { asked.Add(1); r.Reply(r.Kafka.ResponseKind()) }), o).Close()
			b := start(t, brokerOptions{id: 1})
			tell := func(partitions ...*control.PartitionState) {
				live := []kafka.Broker{b.asBroker(), {ID: 2, Endpoints: []kafka.Endpoint{endpointOf(ln.Addr())}}}
				b.control(t, &control.UpdateMetadataRequest{Header: control.Header{ControllerID: 1, ControllerEpoch: 1, BrokerEpoch: -1},
					Metadata: &control.Metadata{LiveBrokers: live, Partitions: partitions}})
			}
			tell()
			conn, find := dial(t, b), &kmsg.FindCoordinatorRequest{CoordinatorType: 1, CoordinatorKeys: []string{"a", "b"}}
			if got := kafka.ErrorCode(ask[*kmsg.FindCoordinatorResponse](t, conn, find, 4).Coordinators[0].ErrorCode); got.String() != c.find || asked.Load() != c.asked {
				t.Errorf("FindCoordinator: %s; the other broker was asked %d times", got, asked.Load())
			}
			if got := kafka.ErrorCode(ask[*kmsg.InitProducerIDResponse](t, conn, &kmsg.InitProducerIDRequest{TransactionalID: new("a")}, 1).ErrorCode); got.String() != c.init {
				t.Errorf("InitProducerId: %s", got)
			}
			row := ask[*kmsg.MetadataResponse](t, conn, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new(state)}}}, 1).Topics[0]
			nodes, err := b.store.Read(t.Context(), []zkpaths.Read{{Op: zkpaths.Exists, Path: zkpaths.TopicPath(state)}})
			if err != nil || nodes[0].Code != zkpaths.NoNode || kafka.ErrorCode(row.ErrorCode) != kafka.UnknownTopicOrPartition {
				t.Errorf("%s was not left alone: %+v, %+v, %v", state, row, nodes, err)
			}
			tell(&control.PartitionState{TopicPartition: kafka.TopicPartition{Topic: state}, Leadership: kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: 2}}})
			if got := ask[*kmsg.FindCoordinatorResponse](t, conn, find, 4).Coordinators[0]; got.ErrorCode != 0 || got.NodeID != 2 {
				t.Errorf("with the topic: %+v", got)
			}
		})
	}
}
