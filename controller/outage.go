package controller

import (
	"context"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/role"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// Kafka's controller is a broker, so it takes a failed broker out of ISRs only while another one is alive. When
// all brokers fail it fails with them, the ISRs stay whole, and the first broker to return leads. This controller
// can outlive all brokers, and gets the same result by three rules (spec/controller.md §5.6):
//
//   - While no broker is registered, partitions lose their leaders but keep their ISRs (planRemovals).
//   - The first brokers to return end that as Kafka's failover would: the others leave the ISRs (afterOutage).
//   - A registration outlives its broker by a session timeout. So a failure is handled only once one of the
//     remaining brokers has answered, or none remains (mayHandleFailures).

// prober tells whether brokers are alive.
type prober interface {
	// AnyAlive reports whether one of the brokers answers now, or none has ever answered. It waits only briefly.
	// If an answer comes later, it queues a BrokerChange.
	AnyAlive([]kafka.Broker) bool
}

// A broker that stays registered for role.LongestSession is alive, though this controller cannot reach it. Sessions
// do not end while ZooKeeper is away, so that time is counted in steps, each of which ends with a read.
const silenceStep = 5 * time.Second

// silence is the wait for an answer from any broker.
type silence struct {
	checked  time.Time // the end of the last step; zero if there is no wait
	waited   time.Duration
	failover bool // the failover has left absent brokers in their ISRs, and has elected no leaders
}

// mayHandleFailures reports whether brokers that are gone may leave their ISRs. If not, a BrokerChange follows when
// that may have changed. Call it at most once in an event, whose record has room for one result.
func (c *Controller) mayHandleFailures(remaining []kafka.Broker) bool {
	if len(remaining) == 0 || c.prober == nil || c.prober.AnyAlive(remaining) {
		return true
	}
	c.rec.now.NoBrokerAnswered = true
	log, now := c.log.WithField("silent", brokerIDs(remaining)), c.opts.Now()
	if c.silence.checked.IsZero() {
		c.silence.checked = now
		log.Warn("a broker is gone and the others do not answer; leaders and ISRs stay as they are until one answers or all are gone")
	}
	c.silence.waited += min(now.Sub(c.silence.checked), silenceStep)
	c.silence.checked = now
	if c.silence.waited >= role.LongestSession {
		log.Warn("the brokers do not answer but are still registered, so they count as alive")
		return true
	}
	c.scheduled.cancel(events.BrokerChange{})
	c.schedule(silenceStep, events.BrokerChange{})
	return false
}

// endSilence stops the wait, and does what the failover has left undone.
func (c *Controller) endSilence(ctx context.Context) error {
	c.scheduled.cancel(events.BrokerChange{})
	unfinished := c.silence.failover
	c.silence = silence{}
	if !unfinished {
		return nil
	}
	err := c.dropAbsent(ctx, func(statemachine.Replica) bool { return true })
	if err == nil {
		err = c.triggerOnline(ctx, "")
	}
	if err == nil {
		err = c.stepMovesTo(ctx, c.state.BrokerIDs())
	}
	c.silence.failover = err != nil // the event is retried
	return err
}

// inOutage reports whether ISRs may name dead brokers because no broker is known to be alive.
func (c *Controller) inOutage() bool { return len(c.state.BrokerIDs()) == 0 || c.silence.failover }

// anyMemberAbsent reports whether some ISR names a broker that is not registered.
func (c *Controller) anyMemberAbsent() (absent bool) {
	c.state.EachPartition(func(p *statemachine.Partition) {
		absent = absent || slices.ContainsFunc(p.ISR, func(id kafka.BrokerID) bool { return !c.state.Registered(id) })
	})
	return absent
}

// replaceAllBrokers handles a change that no known broker has outlived. Those that are gone go first, and together,
// so that none of them is elected in place of another.
func (c *Controller) replaceAllBrokers(ctx context.Context, started []kafka.Broker) error {
	if gone := c.state.Brokers(); len(gone) > 0 {
		c.removeBrokers(gone)
		if err := c.brokersFailed(ctx, brokerIDs(gone)); err != nil {
			return err
		}
	}
	if err := c.endSilence(ctx); err != nil || len(started) == 0 {
		return err
	}
	c.addBrokers(started)
	if err := c.brokersStarted(ctx, c.state.BrokerIDs()); err != nil {
		return err
	}
	return c.afterOutage(ctx)
}

// afterOutage shrinks the ISRs of the partitions that the first brokers cannot lead; elections have shrunk the others.
// Whole ISRs would bring some of them back sooner. But a member that returns with an empty disk would then lead
// where Kafka's controller has taken it out.
func (c *Controller) afterOutage(ctx context.Context) error {
	return c.dropAbsent(ctx, func(r statemachine.Replica) bool { return len(r.ISR) > 1 && slices.Contains(r.ISR, r.Broker) })
}

// dropAbsent takes the chosen replicas of unregistered brokers offline, in the versions whose failover does.
func (c *Controller) dropAbsent(ctx context.Context, chosen func(statemachine.Replica) bool) error {
	if c.opts.Version.Less(kafka.V2_3IV0) {
		return nil
	}
	var rs []statemachine.Replica
	c.state.EachPartition(func(p *statemachine.Partition) {
		for _, id := range p.Assignment.Replicas {
			r := statemachine.Replica{Partition: p, Broker: id}
			if !c.state.Registered(id) && !c.state.Queued(p.TopicPartition.Topic) && chosen(r) {
				rs = append(rs, r)
			}
		}
	})
	return c.moveReplicas(ctx, ableTo(rs, statemachine.OfflineReplica), statemachine.OfflineReplica)
}

// planRemovals decides what becomes of the ISRs of replicas that go offline.
func (c *Controller) planRemovals(rs []statemachine.Replica, zk map[*statemachine.Partition]statemachine.ZKState) *statemachine.ISRPlan {
	if len(c.state.BrokerIDs()) == 0 {
		return c.state.PlanOutage(rs, zk)
	}
	return c.state.PlanRemovals(rs, zk)
}
