package cluster

import (
	"time"

	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// ShortLagTime returns a lag time that people can wait for, and that a healthy follower still meets.
func (c *Cluster) ShortLagTime() time.Duration {
	const short = 2 * time.Second
	return min(c.LagTime(), max(short, c.Brokers.All()[0].Node.Options().ReplicaFetchWait))
}

// ShortenLagTime makes the brokers that host tp apply ShortLagTime to it. Nothing has to be undone, because the
// value ends with the partition.
func (c *Cluster) ShortenLagTime(tp kafka.TopicPartition) {
	for _, e := range c.Brokers.Registered() {
		e.Node.SetLagTime(tp, c.ShortLagTime())
	}
}

// SetLagTime makes one broker apply another lag time to tp, until its process or the partition ends.
func (c *Cluster) SetLagTime(id kafka.BrokerID, tp kafka.TopicPartition, lag time.Duration) {
	c.Brokers.Host.Node(id).SetLagTime(tp, lag)
}

// BatchingTimes returns the configured times by which leaders batch their announcements. A zero field means Kafka's.
func (c *Cluster) BatchingTimes() isrnotify.Options { return c.o.Brokers[0].Broker.Announcements }

// BatchTracer follows how a leader batches its announcements. Its methods run on that broker's loop, and must not block.
type BatchTracer interface {
	Changed(at time.Time)
	Checked(at time.Time)
	Announced(at time.Time, changes int, by isrnotify.Rule)
}

// TraceBatching makes a broker batch by the given times and report to tracer, until end is called or the broker stops.
func (c *Cluster) TraceBatching(id kafka.BrokerID, times isrnotify.Options, tracer BatchTracer) (end func()) {
	node := c.Brokers.Host.Node(id)
	node.TraceBatching(times, tracer)
	return node.EndBatchingTrace
}
