package brokers_test

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// actor is one broker with its session, port and what it asked the controller.
type actor struct {
	w      *caseRun
	b      *brokers.Broker
	store  *sim.Store
	world  brokers.World
	script *scripted
	asked  []brokers.Effect

	answersLate bool          // ZooKeeper, to the next registration
	registered  brokers.Event // that answer

	holds bool          // ISR writes and announcements wait in held
	held  []heldRequest // oldest first
}

// Process of an actor.

func (a *actor) Listen(open bool) error {
	a.w.printf("%d: port open=%t", a.b.ID(), open)
	return nil
}
func (a *actor) OpenSession() error {
	a.store.Reconnect()
	return nil
}
func (a *actor) CloseSession() {
	a.w.printf("%d: session closed", a.b.ID())
	a.w.zk.EndSession(a.store.Session())
}
func (a *actor) AbandonSession() { a.w.printf("%d: session abandoned", a.b.ID()) }
func (a *actor) ExpireSession() {
	a.w.zk.EndSession(a.store.Session())
	a.step(brokers.SessionExpired{})
	a.store.Reconnect()
	a.step(brokers.SessionEstablished{})
}

func (a *actor) step(evs ...brokers.Event) {
	if len(evs) == 1 && evs[0] == nil {
		evs = nil
	}
	queue := a.b.StepAll(a.w.time(), evs)
	for len(queue) > 0 {
		e := queue[0]
		queue = queue[1:]
		a.trace(e)
		switch e.(type) {
		case brokers.AskAlterPartition, brokers.AskControlledShutdown:
			a.asked = append(a.asked, e)
			continue
		case brokers.FetchFrom, brokers.AskEpochEnds, brokers.AskOffsets:
			if !a.w.route(a, e) {
				a.asked = append(a.asked, e)
			}
			continue
		case brokers.InterruptFetch:
			continue
		case brokers.WriteISRs, brokers.Announce:
			if a.holds {
				a.held = append(a.held, heldRequest{effect: e, session: a.store.Session()})
				continue
			}
		case brokers.Register:
			if a.answersLate {
				a.answersLate, a.registered = false, a.world.Perform(context.Background(), e)
				continue
			}
		}
		if ev := a.world.Perform(context.Background(), e); ev != nil {
			queue = append(queue, a.b.Step(a.w.time(), ev)...)
		}
	}
	for len(a.w.news) > 0 && !a.w.quiet {
		n := a.w.news[0]
		a.w.news = a.w.news[1:]
		if to := a.w.brokers[n.to]; to != nil {
			to.step(n.ev)
		}
	}
}

func (a *actor) trace(e brokers.Effect) {
	at := fmt.Sprintf("+%d %d:", a.w.zk.Now.Milliseconds(), a.b.ID())
	switch e := e.(type) {
	case brokers.WriteISRs:
		for _, r := range e.Rows {
			a.w.printf("%s write %s %s if-version=%d", at, r.Partition, zkpaths.EncodePartitionState(r.Leadership), r.Leadership.ZKVersion)
		}
	case brokers.Announce:
		a.w.printf("%s announce %v", at, e.Batches)
	case brokers.Register:
		a.w.printf("%s register", at)
	case brokers.AskAlterPartition:
		a.w.printf("%s ask %d broker-epoch=%s by-id=%t", at, e.Controller.ID, a.epochWord(e.Request.BrokerEpoch), e.Request.ByID)
		for _, p := range e.Request.Partitions {
			a.w.printf("  %s isr=%v leader-epoch=%d partition-epoch=%d", p.Partition, p.ISR, p.LeaderEpoch, p.PartitionEpoch)
		}
	case brokers.AskControlledShutdown:
		a.w.printf("%s controlled shutdown: ask %d from-zookeeper=%t", at, e.Controller.ID, e.FromZooKeeper)
	case brokers.Exit:
		a.w.printf("%s exit: %v", at, e.Err)
	case brokers.NotifyLogDirFailure:
		a.w.printf("%s log dir failure", at)
	case brokers.FetchFrom:
		for _, r := range e.Request.Rows {
			a.w.printf("%s fetch from %d: %s at=%d last-epoch=%d epoch=%d", at, e.Leader, r.Partition, r.Offset, r.LastFetchedEpoch, r.LeaderEpoch)
		}
	case brokers.AskEpochEnds:
		for _, q := range e.Queries {
			a.w.printf("%s ask %d: end of epoch %d", at, e.Leader, q.Epoch)
		}
	case brokers.AskOffsets:
		a.w.printf("%s ask %d: log start and end", at, e.Leader)
	}
}

// epochWord returns a broker epoch in words, since transaction ids vary.
func (a *actor) epochWord(epoch int64) string {
	if own := a.b.Snapshot().BrokerEpoch; epoch >= 0 {
		switch {
		case epoch == own:
			return "own"
		case epoch < own:
			return "older"
		}
		return "newer"
	}
	return strconv.FormatInt(epoch, 10)
}

// scripted is Replication by word: who is behind, and who fetches when.
type scripted struct {
	behind map[kafka.BrokerID]bool
	due    []kafka.PartitionReplica
}

func (s *scripted) Lead(time.Time, brokers.Leading)                           {}
func (s *scripted) Unlead(kafka.TopicPartition)                               {}
func (s *scripted) Watch(time.Time, kafka.TopicPartition, kafka.BrokerID)     {}
func (s *scripted) Next() (time.Time, bool)                                   { return time.Time{}, false }
func (s *scripted) Changed(time.Time, kafka.BrokerID, []kafka.TopicPartition) {}
func (s *scripted) MayJoin(_ time.Time, _ kafka.TopicPartition, id kafka.BrokerID) bool {
	return !s.behind[id]
}
func (s *scripted) OutOfSync(_ time.Time, _ kafka.TopicPartition, id kafka.BrokerID) bool {
	return s.behind[id]
}
func (s *scripted) Due(time.Time) []kafka.PartitionReplica {
	due := s.due
	s.due = nil
	return due
}
