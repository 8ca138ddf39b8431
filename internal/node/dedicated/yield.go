package dedicated

import (
	"context"
	"fmt"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/base/private"
	"github.com/zkcontroller/zkcontroller/internal/rules/role"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// decide applies the rule for the role. To give the role up over a broken link is our own idea, so it must not cost
// records. It would if a reassignment has added a replica to a leaderless partition that allows unclean elections:
// nothing elects that empty replica now, but a failover does. It would also if the guard against lost disks withholds a
// member of an ISR.
func (f *Preflight) decide(ctx context.Context, s role.Situation, brokers []brokerFacts) role.Decision {
	v := role.Decide(s)
	if v.Action != role.Refuse || s.Holder != role.We {
		delete(f.said, "yield")
		return v
	}
	s.Self.FailoverLosesRecords = true
	staying := role.Decide(s)
	if staying.Action != role.Lead {
		return v
	}
	tp, due, err := f.emptyMemberWithheld(ctx)
	if !due && err == nil {
		tp, due, err = f.uncleanElectionDue(ctx, brokers)
	}
	if due {
		f.say("yield", logrus.ErrorLevel, fmt.Sprintf("keeping the role although %s, because a successor would elect an empty replica of %s",
			v.Reasons[len(v.Reasons)-1].Why, tp), "repair the link or start a broker of that partition's ISR; to give its records up, stop this controller")
	}
	if due || err != nil { // the next check tries again
		return staying
	}
	return v
}

// emptyMemberWithheld looks for a partition whose ISR has a member without a folder.
func (f *Preflight) emptyMemberWithheld(ctx context.Context) (_ kafka.TopicPartition, found bool, _ error) {
	if private.Open(&f.o.Rules.Private).Disks == nil {
		return kafka.TopicPartition{}, false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, inquiryTimeout)
	defer cancel()
	tp, err := onLoop(ctx, f.o, func(state *statemachine.Context) kafka.TopicPartition {
		for _, r := range state.MissingFolders() {
			if slices.Contains(r.ISR, r.Broker) && !state.Queued(r.TopicPartition.Topic) {
				return r.TopicPartition
			}
		}
		return kafka.TopicPartition{}
	})
	return tp, tp.Topic != "", err
}

// uncleanElectionDue looks for a partition that a failover on one of the brokers would give to an added replica.
func (f *Preflight) uncleanElectionDue(ctx context.Context, brokers []brokerFacts) (_ kafka.TopicPartition, due bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, inquiryTimeout)
	defer cancel()
	tps, err := onLoop(ctx, f.o, func(state *statemachine.Context) []kafka.TopicPartition {
		return slices.DeleteFunc(state.MovingPartitions(), func(tp kafka.TopicPartition) bool {
			p := state.Partition(tp)
			return p == nil || p.State != statemachine.OfflinePartition ||
				!slices.ContainsFunc(p.Assignment.Replicas, func(id kafka.BrokerID) bool { return state.Online(p, id) })
		})
	})
	if err != nil || len(tps) == 0 {
		return kafka.TopicPartition{}, false, err
	}
	levels, err := readLevels(ctx, f.o.Session(), brokers)
	if err != nil {
		return kafka.TopicPartition{}, false, err
	}
	for _, tp := range slices.CompactFunc(tps, func(a, b kafka.TopicPartition) bool { return a.Topic == b.Topic }) {
		topic, err := adminzk.Configs(ctx, f.o.Session(), zkpaths.TopicConfigPath(tp.Topic))
		if err != nil {
			return tp, false, err
		}
		for _, l := range levels {
			l.Topic = topic[0]
			if allowed, _ := setting.Unclean(l); allowed {
				return tp, true, nil
			}
		}
	}
	return kafka.TopicPartition{}, false, nil
}
