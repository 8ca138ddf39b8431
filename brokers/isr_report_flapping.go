package brokers

import (
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/brokers/internal/isr"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// flaps remembers the last change of a partition's ISR, and who left it and came
// back (spec/broker.md §11.4).
type flaps struct {
	last      ISRChange
	followers map[kafka.BrokerID]*flapper // those that this leader has dropped
	hinted    time.Time
}

type flapper struct {
	droppedIn int32       // the leader epoch, or kafka.NoEpoch once it is back
	returns   []time.Time // the last ones
}

func (f *flaps) dropped(followers []kafka.BrokerID, leaderEpoch int32) {
	if f.followers == nil {
		f.followers = map[kafka.BrokerID]*flapper{}
	}
	for _, id := range followers {
		if f.followers[id] == nil {
			f.followers[id] = &flapper{}
		}
		f.followers[id].droppedIn = leaderEpoch
	}
}

const (
	// More than flapReturns returns of one follower within flapLags times the lag time count as flapping.
	flapReturns  = 2
	flapLags     = 10
	hintInterval = time.Minute
)

// watchFlapping records an ISR change and warns if this leader keeps dropping and readmitting one follower.
func (r *isrReporter) watchFlapping(p *partition, change *proposal) {
	if p.history.flaps == nil {
		p.history.flaps = &flaps{}
	}
	flaps := p.history.flaps
	flaps.last = ISRChange{At: r.wall().UnixMilli(), From: change.From, To: p.isr.ISR(), Cause: change.cause}
	if change.Kind == isr.Shrink {
		flaps.dropped(change.Followers, p.isr.LeaderEpoch())
		return
	}
	f := flaps.followers[change.Followers[0]]
	if f == nil || f.droppedIn != p.isr.LeaderEpoch() { // it is new, or the controller or another leader took it out
		return
	}
	since := r.now.Add(-flapLags * r.opts.ReplicaLagTimeMax)
	f.droppedIn = kafka.NoEpoch
	f.returns = append(slices.DeleteFunc(f.returns, func(at time.Time) bool { return !at.After(since) }), r.now)
	justHinted := !flaps.hinted.IsZero() && r.now.Sub(flaps.hinted) < hintInterval
	if len(f.returns) <= flapReturns || justHinted {
		return
	}
	flaps.hinted = r.now
	r.counters.FlappingHints++
	line := r.about(p.tp).WithFields(logrus.Fields{
		"returns":  len(f.returns),
		"within":   r.now.Sub(f.returns[0]).String(),
		"follower": change.Followers,
	})
	r.report(line, logrus.WarnLevel, "ISR flaps: a follower falls behind and returns again and again; "+
		"raise replica.lag.time.max.ms, give followers more fetchers, or smooth bursts of produce (min.insync.replicas does not help)")
}
