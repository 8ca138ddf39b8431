package replay

import (
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
)

// What the brokers of this process add to the present: their own view of the partition, their logs and their clocks.

// applyEmulated replaces what was deduced of a broker by what it says itself.
func (l Live) applyEmulated(b *broker, e *overview.Emulated, assigned bool) {
	switch {
	case e.Phase == "down":
		b.process = dead
	case e.Phase == "starting":
		b.process = starting
	case b.unregistered:
		b.process = outlasting
	default:
		b.process = asRegistered
	}
	b.proposal = nil // see addEmulated
	if len(e.Unannounced) > 0 {
		clocks := e.Batch
		clocks.LastChange, clocks.LastAnnouncement = clocks.LastChange.Add(-e.Skew), clocks.LastAnnouncement.Add(-e.Skew)
		b.announces, b.batch, b.clocks = true, e.Unannounced, &clocks
	}
	if l.Follows == nil || l.predatesState(e) {
		return
	}
	p := e.Replica(*l.Follows)
	if p == nil {
		b.knows, b.stopped, b.hasFolder, b.isNew = nil, false, false, true
		b.deleted = !assigned || l.Row.Condition == overview.Deleting
		return
	}
	b.learn(&timeline.State{Leader: p.Leader, Epoch: p.LeaderEpoch, ISR: p.ISR})
	if p.Role != "leader" && l.Row != nil && p.LeaderEpoch == l.Row.Epoch {
		b.knows.Leader = l.Row.Leader // if that is none, the follower still remembers the last
	}
	b.stopped = p.Role == "follower" && !p.Fetching
}

// predatesState reports whether a healthy broker was asked before the last write to the state znode could reach it.
// Its answer would make every election look like a time with two leaders.
func (l Live) predatesState(e *overview.Emulated) bool {
	const delivery = 100 * time.Millisecond
	return l.Row != nil && !e.Faulty && e.At.Before(time.UnixMilli(l.Row.Mtime).Add(delivery))
}

// addEmulated adds the log and the unconfirmed ISR to a box.
func (l Live) addEmulated(box *Broker) {
	if l.Row == nil {
		return
	}
	e, tp := l.Emulated[box.ID], *l.Follows
	own := e.Replica(tp)
	switch {
	case own != nil && own.Offline:
		*box = Broker{ID: box.ID, Says: "log dir failed", Batch: box.Batch}
	case box.Role == overview.Leader && own != nil:
		if waits := e.Waits.Partitions[tp]; waits.Proposed != nil && e.WritesISRs {
			box.Proposed = humanize.BrokerList(waits.Proposed)
		} else if waits.Proposed != nil {
			box.Maximal = humanize.BrokerList(own.MaximalISR)
		}
		if own.Log != nil {
			box.Log = logUpTo(own.Log.End, own.Log)
			box.Log.OfLeader, box.Log.Waiting = true, int(e.Waits.Partitions[tp].Writes)
		}
	case box.Role != "":
		box.Log = l.followerLog(box)
	}
}

// led returns the leader's replica, or nil unless that runs in this process and knows that it leads.
func (l Live) led() *brokers.PartitionSnapshot {
	if p := l.Emulated[l.Row.Leader].Replica(*l.Follows); p != nil && p.Role == "leader" && !p.Offline {
		return p
	}
	return nil
}

// followerLog returns nil unless a leader gives the bar its scale.
func (l Live) followerLog(box *Broker) *Log {
	led := l.led()
	lags := l.Emulated.Lags(led)
	lag := slices.IndexFunc(lags, func(lag overview.Lag) bool { return lag.Broker == box.ID })
	dead, awaited := box.Role == overview.Down, lag >= 0 && lags[lag].Awaited
	seen, known := l.Logs[box.ID]
	if gone := dead && !awaited; gone || !known || led == nil {
		return nil
	}
	log := logUpTo(seen.End, led.Log)
	log.Stale = dead
	switch {
	case lag >= 0:
		limit := l.Emulated[led.Leader].MaxLag(led.Partition)
		log.Lag = new(clock("Lag time", lags[lag].For, limit, true))
		if lags[lag].For > limit {
			log.Lag.Says = "over " + seconds(limit)
		}
	case box.Role == overview.InSync && !l.Emulated[box.ID].Paused(led.Partition): // before 2.1, a pause alone counts as lag
		log.Lag = &Clock{Name: "Lag time", Says: "caught up"}
	}
	return log
}

// logUpTo draws a log on the scale of the leader's.
func logUpTo(end int64, leader *brokers.LogSnapshot) *Log {
	return &Log{End: end, Fill: onBar(end, leader.End), Mark: onBar(leader.HighWatermark, leader.End), HighWatermark: leader.HighWatermark}
}
