package cluster

import (
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/private"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Events returns the latest events of the controllers and leaders. It is nil without an admin port.
func (in Inside) Events() *timeline.Ring { return in.brokers.o.ring }

// ShortLagTime returns a lag time that people can wait for, and that a healthy follower still meets.
func (in Inside) ShortLagTime() time.Duration {
	const short = 2 * time.Second
	return min(in.LagTime(), max(short, in.brokers.running[0].node.Options().ReplicaFetchWait))
}

// ShortenLagTime makes the brokers that host tp apply ShortLagTime to it. Nothing has to be undone, because the
// value ends with the partition.
func (in Inside) ShortenLagTime(tp kafka.TopicPartition) {
	for _, e := range in.registered() {
		private.Open(&e.node.Private).SetLagTime(tp, in.ShortLagTime())
	}
}

// ExpireSession ends a ZooKeeper session as its timeout would. It does nothing if that has ended.
func (in Inside) ExpireSession(id int64) { in.o.Server.Expire(id) }
