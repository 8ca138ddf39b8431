package clusteradmin

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/inforce"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkhealth"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/health"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// MinISRKey is the key of a topic's minimum ISR.
const MinISRKey = setting.MinISRKey

// surroundings is what the health of a topic's partitions depends on, besides their own state. Zero fields are unknown.
type surroundings struct {
	down      func(kafka.BrokerID) bool
	znodes    *zkhealth.Cluster
	minISR    map[kafka.BrokerID]int // by leader
	observers bool

	leaderlessMinISR int // for the partitions without a live leader

	answers *brokermeta.Cluster // of the brokers that ByZnode has asked for the minimum
}

// Health returns the condition of one of the topic's partitions. It takes into account what AddDetails and
// AddMinISR have found. A partition with an Error counts as leaderless.
func (t Topic) Health(p Partition) health.Facts {
	in := health.Partition{Assignment: p.Assignment(), Leader: p.Leader, ISR: p.ISR, Down: t.down, MinISR: t.MinISR(p), Observers: t.observers}
	if t.znodes != nil {
		in.Requested = t.znodes.Unmarked(t.Name, t.payload, p.Partition)
	}
	return health.Of(in)
}

// MinISR returns the min.insync.replicas that the leader of a partition applies, or 0 if it is unknown.
func (t Topic) MinISR(p Partition) int { return t.minISR[p.Leader] }

// leaders returns the brokers that lead a partition of the topic and are not known to be down.
func (t Topic) leaders() (ids []kafka.BrokerID) {
	for _, p := range t.Partitions {
		if !t.Health(p).Leaderless {
			ids = append(ids, p.Leader)
		}
	}
	return slicesx.Distinct(ids)
}

// addSurroundings takes them from the znodes. c need not have the topics. A topic with observers
// gets its minimum ISR in any case, since that decides whether replicas are missing.
func addSurroundings(topics []Topic, c *zkmeta.Cluster) {
	znodes := zkhealth.Of(c)
	for i := range topics {
		t := &topics[i]
		t.surroundings = surroundings{down: znodes.Down, znodes: znodes, observers: zkmeta.HasObservers(t.Config)}
		if t.observers {
			t.addMinISR(inforce.Settings{Cluster: c})
		}
	}
}

// addMinISR adds the minimum of each leader. If a partition has none, or it does not answer, any broker's value has to do.
func (t *Topic) addMinISR(settings inforce.Settings) {
	t.minISR, t.answers = map[kafka.BrokerID]int{}, settings.Answers
	t.leaderlessMinISR = settings.Of(t.Config, kafka.NoLeader, MinISRKey).Number()
	for _, b := range settings.Cluster.Brokers {
		t.leaderlessMinISR = cmp.Or(t.leaderlessMinISR, settings.Of(t.Config, b.ID, MinISRKey).Number())
	}
	for _, id := range t.leaders() {
		t.minISR[id] = cmp.Or(settings.Of(t.Config, id, MinISRKey).Number(), t.leaderlessMinISR)
	}
}

// UnknownMinISR returns the error for a partition whose minimum ISR is needed, and which AddMinISR has not found.
func (t Topic) UnknownMinISR(p Partition) error {
	why := errors.New("no broker has told it")
	if t.answers != nil && !t.Health(p).Leaderless {
		why = whyUntold(p.Leader, t.answers.Broker(p.Leader))
	}
	return fmt.Errorf("the %s of %s-%d is unknown (%v); give the brokers' login with --command-config, use --bootstrap-server, or set their value in --config",
		MinISRKey, t.Name, p.Partition, why)
}
