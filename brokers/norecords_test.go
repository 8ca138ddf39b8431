package brokers_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Without records, a leader notices that a follower in another process is paused.
func TestNoRecordsAcrossProcesses(t *testing.T) {
	for _, version := range []kafka.ProtocolVersion{kafka.V0_10_0IV1, kafka.V0_11_0IV0, kafka.V2_6IV0, kafka.V3_9IV0} {
		synctest.Test(t, func(t *testing.T) {
			c, nodes, stop := separate(t, version, nil)
			defer stop()
			time.Sleep(time.Minute)
			wantISR(t, c, 1, 2, 3)
			fault(t, nodes[2], "pause")
			time.Sleep(21 * time.Second)
			wantISR(t, c, 1, 3)
			fault(t, nodes[2], "resume")
			wantISR(t, c, 1, 3, 2)
		})
	}
}

// byView is a Replication that drops the followers which its View reports as stopped.
type byView struct {
	scripted
	view brokers.View
}

func (r *byView) Changed(_ time.Time, id kafka.BrokerID, _ []kafka.TopicPartition) {
	if r.behind[id] = !r.view(t0, 5, id).Fetching; !r.behind[id] {
		r.due = append(r.due, kafka.PartitionReplica{TopicPartition: t0, Broker: id})
	}
}

func TestViewFollowsFetches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, func(o *brokers.Options) {
			o.Version = kafka.V3_9IV0
			o.Replication = func(v brokers.View) brokers.Replication {
				return &byView{scripted{behind: map[kafka.BrokerID]bool{}}, v}
			}
		}, nil)
		time.Sleep(time.Minute)
		wantISR(t, c, 1, 2, 3)
		fault(t, c.host.Node(2), "pause")
		time.Sleep(6 * time.Second)
		wantISR(t, c, 1, 3)
		fault(t, c.host.Node(2), "resume")
		wantISR(t, c, 1, 3, 2)
		c.end(t)
	})
}
