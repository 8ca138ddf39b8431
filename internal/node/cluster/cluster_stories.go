package cluster

import (
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/private"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Events returns the latest events of the controllers and leaders. It is nil without an admin port.
func (in Inside) Events() *timeline.Ring { return in.brokers.o.ring }

// ShortLagTime returns a lag time that people can wait for, and that a healthy follower still meets.
func (in Inside) ShortLagTime() time.Duration {
	const short = 2 * time.Second
	return min(in.LagTime(), max(short, in.brokers.nodes()[0].node.Options().ReplicaFetchWait))
}

// ShortenLagTime makes the brokers that host tp apply ShortLagTime to it. Nothing has to be undone, because the
// value ends with the partition.
func (in Inside) ShortenLagTime(tp kafka.TopicPartition) {
	for _, e := range in.registered() {
		private.Open(&e.node.Private).SetLagTime(tp, in.ShortLagTime())
	}
}

// SetLagTime makes one broker apply another lag time to tp, until its process or the partition ends.
func (in Inside) SetLagTime(id kafka.BrokerID, tp kafka.TopicPartition, lag time.Duration) {
	private.Open(&in.brokers.host.Node(id).Private).SetLagTime(tp, lag)
}

// BatchingTimes returns the configured times by which leaders batch their announcements. A zero field means Kafka's.
func (in Inside) BatchingTimes() isrnotify.Options { return in.o.Brokers[0].Broker.Announcements }

// BatchTracer follows how a leader batches its announcements. Its methods run on that broker's loop, and must not block.
type BatchTracer interface {
	Changed(at time.Time)
	Checked(at time.Time)
	Announced(at time.Time, changes int, by isrnotify.Rule)
}

// TraceBatching makes a broker batch by the given times and report to tracer, until end is called or the broker stops.
func (in Inside) TraceBatching(id kafka.BrokerID, times isrnotify.Options, tracer BatchTracer) (end func()) {
	node := private.Open(&in.brokers.host.Node(id).Private)
	node.TraceBatching(times, tracer)
	return node.EndBatchingTrace
}

// ExpireSession ends a ZooKeeper session as its timeout would. It does nothing if that has ended,
// or on an external ZooKeeper, where only the timeout can end it.
func (in Inside) ExpireSession(id int64) {
	if in.o.external == nil {
		in.o.Server.Expire(id)
	}
}
