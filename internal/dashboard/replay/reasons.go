package replay

import (
	"fmt"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/rules/isrreport"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Why a leader changes an ISR, and what waits for that. The offsets are drawn only in the steps of the leader's own
// reports, since nothing records how they change in between.

// Log is a replica's log, as its leader knew it.
type Log struct {
	End        int64 // -1 if the follower has not fetched from this leader
	Fill, Mark int   // End and the high watermark, in percent of the bar
	Stale      bool  // the broker has another leader by now, so its log may have changed since

	Lag *Clock // of a follower

	OfLeader      bool
	HighWatermark int64
	Waiting       int // writes with acks=all
}

// offsetsOf returns offsets of a leader's report, or nil if it has none or is about another partition.
func (t *builder) offsetsOf(c *eventlog.ISRChange, packed isrreport.PackedOffsets) *isrreport.Offsets {
	if !t.isFollowed(c) {
		return nil
	}
	return packed.Unpack()
}

// replicaIn returns a broker's replica in o. Both may be nil.
func replicaIn(o *isrreport.Offsets, id kafka.BrokerID) *isrreport.Replica {
	if o == nil {
		return nil
	}
	if i := slices.IndexFunc(o.Replicas, func(r isrreport.Replica) bool { return r.Broker == id }); i >= 0 {
		return &o.Replicas[i]
	}
	return nil
}

func leaderEnd(o *isrreport.Offsets) int64 { return o.Replicas[0].LogEndOffset }

// drawLog returns nil for a broker that the offsets lack. knows is what that broker was last sent, or nil.
func drawLog(id kafka.BrokerID, knows *timeline.State, o *isrreport.Offsets) *Log {
	r := replicaIn(o, id)
	if r == nil {
		return nil
	}
	log := &Log{End: r.LogEndOffset, OfLeader: id == o.Replicas[0].Broker, HighWatermark: o.HighWatermark, Waiting: int(o.WaitingWrites)}
	log.Fill, log.Mark = onBar(r.LogEndOffset, leaderEnd(o)), onBar(o.HighWatermark, leaderEnd(o))
	log.Stale = !log.OfLeader && knows != nil && knows.Leader != o.Replicas[0].Broker
	if r.LagMs > 0 {
		log.Lag = new(clock("Lag time", milliseconds(r.LagMs), milliseconds(o.MaxLagMs), true))
		if r.LagMs > o.MaxLagMs { // a clock stops at its limit, which would read as if the lag only equaled it
			log.Lag.Says = "over " + seconds(milliseconds(o.MaxLagMs))
		}
	}
	return log
}

func milliseconds(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }

// onBar places an offset on a bar, in percent. One missing record can hold up a write, so it leaves a visible gap.
func onBar(offset, end int64) int {
	const longestBehind = 85
	switch {
	case end <= 0:
		return 0
	case offset >= end:
		return 100
	}
	return overview.Percent(offset, end) * longestBehind / 100
}

// lagText rounds a lag as the timeline does, unless it would then read as equal to its limit.
func lagText(r *isrreport.Replica, o *isrreport.Offsets) string {
	lag := milliseconds(r.LagMs)
	if rounded := lag.Round(100 * time.Millisecond); rounded != milliseconds(o.MaxLagMs) {
		lag = rounded
	}
	return seconds(lag)
}

// explainReason tells what a leader has found, before it proposes a change. a has the offsets of that moment.
func (t *builder) explainReason(c *eventlog.ISRChange, a action) {
	left, joined := kafka.Without(c.From, c.To), kafka.Without(c.To, c.From)
	if len(left) > 0 {
		a.kind = stepFindsLagging
		t.explainLag(c, left, a)
		return
	}
	if len(joined) == 0 {
		return
	}
	if r := replicaIn(a.offsets, joined[0]); r != nil && leaderEnd(a.offsets) > 0 { // an empty log explains nothing
		a.kind = stepFindsCaughtUp
		t.step(a, "Broker %d fetches from offset %d, so it has every record below the high watermark (%d), and may join the ISR",
			r.Broker, r.LogEndOffset, a.offsets.HighWatermark)
	}
}

// explainLag uses the leader's own words, unless the offsets show the usual case: the followers' lag time has run out.
func (t *builder) explainLag(c *eventlog.ISRChange, left []kafka.BrokerID, a action) {
	o := a.offsets
	var lags []string
	for _, id := range left {
		if r := replicaIn(o, id); r != nil && r.LagMs > o.MaxLagMs {
			lags = append(lags, lagText(r, o))
		}
	}
	switch {
	case len(lags) == len(left):
		t.step(a, "%s last caught up %s ago, longer than replica.lag.time.max.ms (%s)%s",
			capital(timeline.BrokersText(left)), humanize.Series(slicesx.Distinct(lags)), seconds(milliseconds(o.MaxLagMs)), waitText(o))
	case c.Cause != "":
		t.step(a, "The leader checks its followers: %s%s", timeline.ISRCauseWords(c.Cause), waitText(o))
	}
}

// waitText returns a further sentence about a high watermark that is below the leader's end, or "".
func waitText(o *isrreport.Offsets) string {
	if o == nil || o.HighWatermark >= leaderEnd(o) {
		return ""
	}
	text := fmt.Sprintf(". The high watermark waits at %d of %d", o.HighWatermark, leaderEnd(o))
	if o.WaitingWrites > 0 {
		text += ", which holds up " + waitingWritesText(o.WaitingWrites)
	}
	return text
}

func waitingWritesText(n int64) string { return humanize.Counted(int(n), "write") + " with acks=all" }

// explainWatermark tells what a confirmed change has done to the high watermark, if that is worth a step.
func (t *builder) explainWatermark(c *eventlog.ISRChange, o *isrreport.Offsets) {
	a := action{kind: stepMovesWatermark, brokers: []kafka.BrokerID{c.Broker}, offsets: o}
	switch {
	case o == nil:
	case o.RaisedTo > 0:
		after := *o
		after.HighWatermark, after.WaitingWrites = o.RaisedTo, o.WaitingWrites-o.ReleasedWrites
		a.offsets = &after
		text := "The high watermark"
		if left := kafka.Without(c.From, c.To); len(left) > 0 {
			text += " no longer waits for " + timeline.BrokersText(left) + ", and"
		}
		text += fmt.Sprintf(" moves from %d to %d", o.HighWatermark, o.RaisedTo)
		if o.ReleasedWrites > 0 {
			text += ", so the leader answers " + waitingWritesText(o.ReleasedWrites)
		}
		t.step(a, "%s", text)
	case o.MinISR > 0 && o.HighWatermark < leaderEnd(o):
		t.step(a, "The ISR is smaller than min.insync.replicas (%d)%s", o.MinISR, waitText(o))
	}
}
