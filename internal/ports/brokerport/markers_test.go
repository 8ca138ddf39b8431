package brokerport_test

import (
	"context"
	"fmt"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Each partition of WriteTxnMarkers and DescribeProducers has its own answer.
func TestMarkersOverTheWire(t *testing.T) {
	b := start(t, brokerOptions{id: 1})
	orders := topic{"orders", kafka.TopicID{1}, 2}
	b.lead(t, orders)
	conn := dial(t, b)
	marker := func(id int64, epoch int16, coordinator int32, partitions ...int32) kmsg.WriteTxnMarkersRequestMarker {
		return kmsg.WriteTxnMarkersRequestMarker{ProducerID: id, ProducerEpoch: epoch, CoordinatorEpoch: coordinator,
			Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "orders", Partitions: partitions}}}
	}
	req := &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{
		marker(7, 2, 5, 0, 9), marker(-1, 0, 0, 0), marker(7, 1, 5, 0, 1), marker(7, 2, 4, 0)}}
	got := ""
	for _, m := range ask[*kmsg.WriteTxnMarkersResponse](t, conn, req, 1).Markers {
		got += fmt.Sprint(m.ProducerID, ":")
		for _, topic := range m.Topics {
			for _, p := range topic.Partitions {
				got += fmt.Sprint(" ", p.Partition, " ", kafka.ErrorCode(p.ErrorCode), ";")
			}
		}
	}
	if want := "7: 0 NONE; 9 UNKNOWN_TOPIC_OR_PARTITION; 0 INVALID_PRODUCER_EPOCH; 1 NONE; 0 TRANSACTION_COORDINATOR_FENCED;-1: 0 INVALID_RECORD;"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if got := ask[*kmsg.WriteTxnMarkersResponse](t, conn, &kmsg.WriteTxnMarkersRequest{}, 0); len(got.Markers) != 0 {
		t.Errorf("no markers: %+v", got)
	}

	got = ""
	describe := &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{
		{Topic: "orders", Partitions: []int32{0, 9}}, {Topic: "a/b", Partitions: []int32{0}}}}
	for _, topic := range ask[*kmsg.DescribeProducersResponse](t, conn, describe, 0).Topics {
		for _, p := range topic.Partitions {
			got += kafka.ErrorCode(p.ErrorCode).String() + " "
			for _, a := range p.ActiveProducers {
				got += fmt.Sprint(a.ProducerID, a.ProducerEpoch, a.LastSequence, a.CoordinatorEpoch, a.CurrentTxnStartOffset, " ")
			}
		}
	}
	if want := "NONE 7 2 -1 5 -1 UNKNOWN_TOPIC_OR_PARTITION INVALID_TOPIC_EXCEPTION "; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}

	// Old consumers know no markers, and get the records behind them.
	ask[*kmsg.ProduceResponse](t, conn, produceTo(-1, "orders", 0, batch("x")), 9)
	set := ask[*kmsg.FetchResponse](t, conn, fetchOf(orders, 0, -1, map[int32]int64{0: 0}), 3).Topics[0].Partitions[0].RecordBatches
	if !commitlog.OldFormat(set) || commitlog.Batch(set).BaseOffset() != 1 || commitlog.Batch(set).Size() != len(set) {
		t.Errorf("Fetch v3: %x", set)
	}
}

// A marker is given up only after the leader's own timeout, whatever the timeout of other requests.
func TestMarkersOutwaitTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leaders := brokerport.NewLeaders(brokerport.LeadersOptions{Listener: listener, Timeout: time.Second,
			Dialer: func(ctx context.Context, _, _ string) (net.Conn, error) {
				<-ctx.Done()
				return nil, ctx.Err()
			}})
		defer leaders.Close()
		begin := time.Now()
		_, err := leaders.WriteTxnMarkers(t.Context(), kafka.Broker{ID: 1, Endpoints: []kafka.Endpoint{{Listener: listener, Host: "127.0.0.1", Port: 1}}}, nil)
		if waited := time.Since(begin); err == nil || waited <= 30*time.Second {
			t.Errorf("after %s: %v", waited, err)
		}
	})
}
