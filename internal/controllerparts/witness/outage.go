package witness

import (
	"maps"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/rules/role"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// Outage is about brokers that have failed together: all registrations have ended without a witness. Kafka's controller
// fails with them, so the ISRs stay whole, and the first broker to return does a failover. controller/witness_outage.go gets
// the same result.
type Outage struct {
	cfg         Config
	firstReturn time.Time // zero unless the first brokers wait for others
}

// NewOutage returns the Outage of a term.
func NewOutage(cfg Config) *Outage { return &Outage{cfg: cfg} }

// Lasts reports whether ISRs may name dead brokers because no broker is registered.
func (o *Outage) Lasts() bool { return o.cfg.State.AllBrokersDown() }

// HoldsPlan reports whether a reassignment must wait for the first broker.
func (o *Outage) HoldsPlan() bool {
	return o.Lasts() && o.cfg.Brokers != nil && !o.cfg.Brokers.Witnessed(nil, nil)
}

// AwaitOthers returns how long the first brokers after an outage should still wait for others in their ISRs, and
// whether those run. Brokers that have only lost ZooKeeper still serve their clients, and register within moments of
// each other. To elect the first of them everywhere would lose what the other leaders have not passed on yet.
//
// If one of the others is down, nobody waits: it could return meanwhile with an empty disk, and lead where Kafka's
// controller would have taken it out.
func (o *Outage) AwaitOthers(first []kafka.Broker, clock func() time.Time) (left time.Duration, othersRun bool) {
	back := idsOf(first)
	absent := absentMembers(o.cfg.State, func(id kafka.BrokerID) bool { return slices.Contains(back, id) })
	absent = kafka.Without(absent, back)
	if o.cfg.Brokers == nil || len(absent) == 0 || !o.cfg.Brokers.AllRunning(absent) {
		o.StopWaiting()
		return 0, false
	}
	now := clock()
	if o.firstReturn.IsZero() {
		o.firstReturn = now
		o.cfg.Log.WithField("absent", absent).Info("brokers that still run have lost their sessions; giving them a moment to register again")
	}
	left = max(0, role.StartupWait-now.Sub(o.firstReturn))
	if left == 0 {
		o.StopWaiting()
	}
	return left, true
}

// StopWaiting gives the next broker that returns the whole time of AwaitOthers.
func (o *Outage) StopWaiting() { o.firstReturn = time.Time{} }

// absentMembers returns the brokers that are not registered, but share an ISR with a chosen one. They are sorted.
func absentMembers(state *statemachine.Context, chosen func(kafka.BrokerID) bool) []kafka.BrokerID {
	absent := map[kafka.BrokerID]bool{}
	state.EachPartition(func(p *statemachine.Partition) {
		for _, id := range p.ISR {
			if !state.Registered(id) && slices.ContainsFunc(p.ISR, chosen) {
				absent[id] = true
			}
		}
	})
	return slices.Sorted(maps.Keys(absent))
}

// allAbsentMembers returns the brokers that are in an ISR, but not registered.
func allAbsentMembers(state *statemachine.Context) []kafka.BrokerID {
	return absentMembers(state, func(kafka.BrokerID) bool { return true })
}
