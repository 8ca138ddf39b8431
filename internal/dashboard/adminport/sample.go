package adminport

import (
	"context"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/dashboard"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// sample asks each broker for its state. It leaves out those that do not answer.
func sample(ctx context.Context, host *brokers.Host) dashboard.Sample {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	s := dashboard.Sample{Brokers: map[kafka.BrokerID]dashboard.BrokerState{}, Logs: map[kafka.TopicPartition]overview.Logs{}, Emulated: overview.Emulation{}}
	s.MinISRs = overview.Applied{}
	led := map[kafka.TopicPartition]*brokers.PartitionSnapshot{}
	for _, n := range host.Nodes() {
		state, waits, err := n.SnapshotWithWaits(ctx)
		if err != nil {
			continue
		}
		faults, _ := n.ActiveFaults(ctx) // a broker that has ended has none
		e := overview.NewEmulated(state, waits, faults)
		s.Emulated[n.ID()] = e
		s.Brokers[n.ID()] = dashboard.BrokerState{Phase: state.Phase, Impaired: impairment(ctx, n, faults), CanResume: e.CanResume(),
			CutOff: hasFault(faults, "cut-zookeeper")}
		if state.Phase != "down" {
			addReplicas(&s, e, led)
			s.MinISRs[n.ID()] = minISRs(n, state)
		}
	}
	for _, p := range led {
		addFollowers(&s, p)
		addLags(&s, p)
	}
	return s
}

// minISRs returns the min.insync.replicas that a broker applies to each topic of which it has a log.
func minISRs(n *brokers.Node, state *brokers.Snapshot) map[string]int {
	byTopic := map[string]int{}
	for i := range state.Partitions {
		p := &state.Partitions[i]
		if topic := p.Partition.Topic; p.Log != nil && byTopic[topic] == 0 {
			byTopic[topic] = n.TopicConfig(topic).MinISR
		}
	}
	return byTopic
}

// digest returns a number that changes with each figure. Digests are added up, so their order does not matter.
func digest(figures ...int64) (d uint64) {
	for _, figure := range figures {
		d = (d + uint64(figure) + 1) * 0x9e3779b97f4a7c15
		d ^= d >> 32
	}
	return d
}

// addReplicas adds a broker's logs to s, and those that it leads to led.
func addReplicas(s *dashboard.Sample, e *overview.Emulated, led map[kafka.TopicPartition]*brokers.PartitionSnapshot) {
	if len(e.Unannounced) > 0 { // the clocks of its batch run
		s.Digest += digest(e.At.UnixMilli())
	}
	for tp, waits := range e.Waits.Partitions {
		s.Digest += digest(int64(tp.Partition), waits.Writes, int64(len(waits.Proposed)))
	}
	for i := range e.Snapshot.Partitions {
		p := &e.Snapshot.Partitions[i]
		s.Digest += digest(int64(e.ID), int64(i), int64(p.LeaderEpoch), int64(p.PartitionEpoch))
		if p.Fetching {
			s.Digest++
		}
		if p.Log == nil || p.Offline {
			continue
		}
		if s.Logs[p.Partition] == nil {
			s.Logs[p.Partition] = overview.Logs{}
		}
		s.Logs[p.Partition][e.ID] = overview.Log{Start: p.Log.Start, End: p.Log.End, HighWatermark: p.Log.HighWatermark}
		s.Digest += digest(int64(i), p.Log.Start, p.Log.End, p.Log.HighWatermark, p.Log.Size)
		if p.Leader != e.ID {
			continue
		}
		if other := led[p.Partition]; other == nil || p.LeaderEpoch >= other.LeaderEpoch { // a replaced leader may not know it
			led[p.Partition] = p
		}
	}
}

// stalledAfter is well above the time for which the fetch of a healthy follower waits.
const stalledAfter = 2 * time.Second

// addFollowers takes the followers' offsets from their leader. The brokers answer one after the other, so under
// load their own figures would show a lag that is only the time between two answers.
func addFollowers(s *dashboard.Sample, p *brokers.PartitionSnapshot) {
	logs := s.Logs[p.Partition]
	for _, f := range p.Log.Followers {
		if f.End < 0 {
			continue // it has not fetched from this leader yet
		}
		log := overview.Log{End: f.End, HighWatermark: min(f.End, p.Log.HighWatermark)}
		if since := time.Since(time.UnixMilli(f.CaughtUp)); f.CaughtUp > 0 && f.End < p.Log.End && since >= stalledAfter {
			log.Stalled = int64(since.Seconds())
		}
		logs[f.Broker] = log
	}
	for id, log := range logs {
		if state, ok := s.Brokers[id]; ok {
			state.Lag += max(p.Log.End-log.End, 0)
			s.Brokers[id] = state
		}
	}
}

// addLags notes the lag clocks of a leader's followers, and what waits for them.
func addLags(s *dashboard.Sample, p *brokers.PartitionSnapshot) {
	lags := s.Emulated.Lags(p)
	if lags == nil {
		return
	}
	leader := s.Emulated[p.Leader]
	for _, lag := range lags {
		s.Digest += digest(int64(min(lag.For, leader.MaxLag(p.Partition)+1))) // a clock stops at its limit
	}
	s.Holdup.Add(p.Partition, overview.Awaited(lags), leader.Waits.Partitions[p.Partition].Writes)
}

func hasFault(faults []brokers.FaultRequest, ops ...string) bool {
	return slices.ContainsFunc(faults, func(f brokers.FaultRequest) bool { return slices.Contains(ops, f.Op) })
}

func impairment(ctx context.Context, n *brokers.Node, faults []brokers.FaultRequest) string {
	switch impaired, _ := n.Impaired(ctx); { // a broker that has ended has no faults
	case impaired.Control && hasFault(faults, "hang", "refuse", "freeze", "answer", "cut-zookeeper"):
		return "ignores the controller"
	case impaired.Control:
		return "cut off from the controller"
	case impaired.Replication:
		return "replication held back"
	}
	return ""
}
