package overview

import (
	"cmp"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/rules/isrreport"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// noticeableLag is above the time for which the fetch of a healthy follower waits.
const noticeableLag = time.Second

// Emulated is a broker of this process at one moment, as it sees itself.
type Emulated struct {
	*brokers.Snapshot
	isrreport.Waits
	Faulty bool // it has an injected fault

	fetchFaults map[string]string // pause, slow or resume, by the name of a partition; "" stands for all others
}

// NewEmulated puts a broker's answers together.
func NewEmulated(state *brokers.Snapshot, waits isrreport.Waits, faults []brokers.FaultRequest) *Emulated {
	e := &Emulated{Snapshot: state, Waits: waits, Faulty: len(faults) > 0, fetchFaults: map[string]string{}}
	for _, f := range faults {
		if f.Follower != nil || !slices.Contains([]string{"pause", "slow", "resume"}, f.Op) {
			continue
		}
		if len(f.Partitions) == 0 {
			e.fetchFaults[""] = f.Op
		}
		for _, name := range f.Partitions {
			e.fetchFaults[name] = f.Op
		}
	}
	return e
}

// Replica returns nil unless the broker runs and has the partition. e may be nil.
func (e *Emulated) Replica(tp kafka.TopicPartition) *brokers.PartitionSnapshot {
	if e == nil || e.Phase == "down" {
		return nil
	}
	all := e.Snapshot.Partitions
	if i, found := slices.BinarySearchFunc(all, tp, func(p brokers.PartitionSnapshot, tp kafka.TopicPartition) int { return p.Partition.Compare(tp) }); found {
		return &all[i]
	}
	return nil
}

// CanResume reports whether the broker has a fault that "fault resume" ends.
func (e *Emulated) CanResume() bool { return len(e.fetchFaults) > 0 }

// Paused reports whether a fault keeps the broker from fetching a partition. e may be nil.
func (e *Emulated) Paused(tp kafka.TopicPartition) bool {
	return e != nil && e.CanResume() && cmp.Or(e.fetchFaults[tp.String()], e.fetchFaults[""]) == "pause"
}

// MaxLag returns replica.lag.time.max.ms for a partition that the broker leads.
func (e *Emulated) MaxLag(tp kafka.TopicPartition) time.Duration {
	return cmp.Or(e.Waits.Partitions[tp].LagTime, e.LagTime)
}

// Emulation has the brokers of this process.
type Emulation map[kafka.BrokerID]*Emulated

// Lag is a follower that lacks records.
type Lag struct {
	Broker  kafka.BrokerID
	For     time.Duration // since it last caught up
	Awaited bool          // by the high watermark, since it is in the maximal ISR
}

// Lags returns the followers that have fallen behind a leader's replica p, which may be nil. Under load every follower
// is a moment behind, so that counts only if it lasts or the follower is paused.
func (all Emulation) Lags(p *brokers.PartitionSnapshot) (lags []Lag) {
	if p == nil || p.Log == nil {
		return nil
	}
	for _, f := range p.Log.Followers {
		if f.CaughtUp <= 0 || max(f.End, 0) >= p.Log.End {
			continue
		}
		leader := all[p.Leader]
		since := leader.At.Add(leader.Skew).Sub(time.UnixMilli(f.CaughtUp))
		if since >= noticeableLag || all[f.Broker].Paused(p.Partition) {
			lags = append(lags, Lag{f.Broker, since, slices.Contains(p.MaximalISR, f.Broker) && p.Log.HighWatermark < p.Log.End})
		}
	}
	return lags
}

// Awaited returns the brokers of the lags for which the high watermark waits.
func Awaited(lags []Lag) (ids []kafka.BrokerID) {
	for _, l := range lags {
		if l.Awaited {
			ids = append(ids, l.Broker)
		}
	}
	return ids
}
