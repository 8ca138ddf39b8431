package brokermeta

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestOnlyPartitionsWithoutALeaderAreMeasured(t *testing.T) {
	follower := fake{id: 2, change: func(resp kmsg.Response) bool {
		if r, ok := resp.(*kmsg.ListOffsetsResponse); ok {
			r.Topics[0].Partitions[0] = kmsg.ListOffsetsResponseTopicPartition{Offset: 300}
		}
		return true
	}}
	zk := registered(t, nil, at(follower.serve(t)))
	lengths := func() Lengths {
		return prober.Ask(t.Context(), zk, LeaderlessLogs).Lengths(kafka.TopicPartition{Topic: "t"}, []kafka.BrokerID{2})
	}
	if l := lengths(); l.Known() {
		t.Errorf("with a leader: %v", l)
	}
	zk.Brokers = zk.Brokers[1:]
	if l := lengths(); l.String() != "end offset 300 on broker 2" {
		t.Errorf("without a leader: %v", l)
	}
}
