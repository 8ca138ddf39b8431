package sim

import (
	"github.com/zkcontroller/zkcontroller/control"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// replicaHistory is what the checker remembers about one replica. Simulated brokers
// keep no records, so this is how a loss of records shows.
type replicaHistory struct {
	emptied bool // its log was deleted, and it has not caught up since
	unclean bool // an unclean election chose it: it may lead without the records
	cutOff  bool // its broker lost the session and has received no state for the partition since
	overdue bool // time passed while the request to delete it was in flight
}

// mayStray reports whether the broker may have missed the replica's deletion. As in Kafka, a
// reassignment does not wait for a broker that is down or slow.
func (h *replicaHistory) mayStray() bool { return h.cutOff || h.overdue }

func (c *checker) replica(id kafka.BrokerID, tp kafka.TopicPartition) *replicaHistory {
	if c.replicas[tp] == nil {
		c.replicas[tp] = map[kafka.BrokerID]*replicaHistory{}
	}
	if c.replicas[tp][id] == nil {
		c.replicas[tp][id] = &replicaHistory{}
	}
	return c.replicas[tp][id]
}

// answered records a broker's response, and reports a leader whose log was deleted.
func (c *checker) answered(id kafka.BrokerID, resp control.Response) {
	if resp.Error != kafka.NoError {
		return
	}
	switch r := resp.Request.(type) {
	case *control.StopReplicaRequest:
		for _, p := range r.Partitions {
			if p.Delete && resp.Errors[p.TopicPartition] == kafka.NoError {
				h := c.replica(id, p.TopicPartition)
				h.emptied, h.overdue = p.LeaderEpoch != kafka.EpochDuringDelete, false
			}
		}
	case *control.LeaderAndISRRequest:
		for _, p := range r.Partitions {
			h := c.replica(id, p.TopicPartition)
			h.cutOff = false
			if p.Leader != id || resp.Errors[p.TopicPartition] != kafka.NoError {
				continue
			}
			if h.emptied && !h.unclean && !c.w.exists(zkpaths.DeleteTopicPath(p.Topic)) {
				c.fail("%s loses its records: %d leads in epoch %d, though its log was deleted and has not caught up", p.TopicPartition, id, p.LeaderEpoch)
			}
			h.emptied, h.unclean = false, false
		}
	}
}

// caughtUp marks replicas that have all records of a partition.
func (c *checker) caughtUp(tp kafka.TopicPartition, ids []kafka.BrokerID) {
	for _, id := range ids {
		c.replica(id, tp).emptied = false
	}
}

func (c *checker) sessionLost(b *Broker) {
	for tp := range b.Hosted {
		c.replica(b.ID, tp).cutOff = true
	}
}

// timePassed marks the deletions that a controller may stop waiting for.
func (c *checker) timePassed() {
	for _, cand := range c.w.Candidates {
		for id, l := range cand.Links {
			for _, r := range l.Queue {
				if stop, ok := r.(*control.StopReplicaRequest); ok {
					for _, p := range stop.Partitions {
						h := c.replica(id, p.TopicPartition)
						h.overdue = h.overdue || p.Delete
					}
				}
			}
		}
	}
}
