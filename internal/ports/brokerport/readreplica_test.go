package brokerport_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// leaderOfRacks returns a connection to the leader of a partition with three records. Its followers
// are played by the test.
func leaderOfRacks(t *testing.T, orders topic, selector string) *wire.Conn {
	b := start(t, brokerOptions{id: 1, settings: brokerport.Settings{"replica.selector.class": selector}})
	header := control.Header{ControllerID: 1, ControllerEpoch: 1, BrokerEpoch: -1}
	state := &control.PartitionState{TopicPartition: kafka.TopicPartition{Topic: orders.name}, TopicID: orders.id, IsNew: true}
	state.Leader, state.ControllerEpoch, state.ISR = 1, 1, []kafka.BrokerID{1, 2, 3, 4, 5}
	replicas := []struct {
		rack, listener string
		end            int64
	}{{"home", listener, 3}, {"home", listener, 3}, {"east", listener, 2}, {"east", listener, 1}, {"hidden", "OTHER", 3}, {"out of sync", listener, 0}}
	var live []kafka.Broker
	for i, r := range replicas {
		id := kafka.BrokerID(i + 1)
		state.Replicas = append(state.Replicas, id)
		live = append(live, kafka.Broker{ID: id, Rack: r.rack, HasRack: true, Endpoints: []kafka.Endpoint{{Listener: r.listener, Host: "127.0.0.1", Port: int32(id)}}})
	}
	states := []*control.PartitionState{state}
	b.control(t, &control.UpdateMetadataRequest{Header: header, Metadata: &control.Metadata{LiveBrokers: live, Partitions: states}})
	b.control(t, &control.LeaderAndISRRequest{Header: header, Partitions: states})
	c := dial(t, b)
	for range 3 {
		ask[*kmsg.ProduceResponse](t, c, produceTo(1, orders.name, 0, batch("a")), 9)
	}
	for i, r := range replicas[1:] {
		req := fetchOf(orders, 0, -1, map[int32]int64{0: r.end})
		req.ReplicaID, req.Rack, req.Topics[0].Partitions[0].LogStartOffset = int32(i+2), "east", 0
		if row := ask[*kmsg.FetchResponse](t, c, req, 12).Topics[0].Partitions[0]; row.ErrorCode != 0 || row.PreferredReadReplica != -1 {
			t.Fatalf("follower %d got %+v", i+2, row)
		}
	}
	return c
}

func TestConsumersAreSentToTheirRack(t *testing.T) {
	orders := topic{"orders", kafka.TopicID{1}, 1}
	c := leaderOfRacks(t, orders, "org.apache.kafka.common.replica.RackAwareReplicaSelector")
	for _, want := range []struct {
		rack    string
		offset  int64
		replica int32
	}{{"east", 0, 3}, {"east", 2, 3}, {"east", 3, -1}, {"home", 0, -1}, {"out of sync", 0, -1}, {"hidden", 0, -1}, {"west", 0, -1}, {"", 0, -1}} {
		req := fetchOf(orders, 0, -1, map[int32]int64{0: want.offset})
		req.Rack = want.rack
		row := ask[*kmsg.FetchResponse](t, c, req, 11).Topics[0].Partitions[0]
		if records := want.replica < 0 && want.offset == 0; row.PreferredReadReplica != want.replica || row.HighWatermark != 1 || (len(row.RecordBatches) > 0) != records {
			t.Errorf("%+v: got %+v", want, row)
		}
	}

	// A redirection neither waits for records nor is left out of a session as unchanged.
	req := fetchOf(orders, 0, 0, map[int32]int64{0: 1})
	req.Rack, req.MaxWaitMillis = "east", 3_600_000
	req.SessionID, req.SessionEpoch = ask[*kmsg.FetchResponse](t, c, req, 13).SessionID, 1
	if again := ask[*kmsg.FetchResponse](t, c, req, 13); len(again.Topics) != 1 || again.Topics[0].Partitions[0].PreferredReadReplica != 3 {
		t.Errorf("in a session: %+v", again)
	}
}

func TestOtherSelectorsLeaveConsumersAtTheLeader(t *testing.T) {
	orders := topic{"orders", kafka.TopicID{1}, 1}
	for _, selector := range []string{"", "com.example.Selector"} {
		req := fetchOf(orders, 0, -1, map[int32]int64{0: 0})
		req.Rack = "east"
		if row := ask[*kmsg.FetchResponse](t, leaderOfRacks(t, orders, selector), req, 11).Topics[0].Partitions[0]; row.PreferredReadReplica != -1 || len(row.RecordBatches) == 0 {
			t.Errorf("selector %q: %+v", selector, row)
		}
	}
}
