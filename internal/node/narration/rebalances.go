package narration

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/groups"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	rebalancesPerGroup = 20
	rebalancesInAll    = 1000
)

// Rebalance is one rebalance of a consumer group.
type Rebalance struct {
	Began, Ended time.Time // Ended is zero while it lasts
	Cause        string
	Aborted      string // why it ended without an assignment, or ""
	Generation   int32  // that it has led to
	IsEpoch      bool   // the group uses the consumer protocol, so Generation is its epoch
	Members      int

	group       string
	coordinator kafka.BrokerID
}

// rebalances keeps the latest rebalances of a process's brokers, so that they outlast a change of coordinator.
type rebalances struct {
	mu  sync.Mutex
	all []Rebalance // oldest first
}

func (r *rebalances) note(by kafka.BrokerID, t groups.Transition, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var own []int
	for i := range r.all {
		if r.all[i].group == t.Group {
			own = append(own, i)
		}
	}
	begins := t.To == groups.PreparingRebalance || t.To == groups.Assigning
	goesOn := t.To == groups.CompletingRebalance || t.To == groups.Reconciling
	if n := len(own); n > 0 && r.all[own[n-1]].Ended.IsZero() && !goesOn {
		last := &r.all[own[n-1]]
		switch {
		case begins:
			last.Aborted = "another rebalance began"
		case by != last.coordinator: // a replaced coordinator resigns late
			return
		case t.To == groups.Dead:
			last.Aborted = t.Reason
		}
		last.Ended, last.Generation, last.Members = now, t.Generation, t.Members
	}
	if !begins {
		return
	}
	if len(own) == rebalancesPerGroup {
		r.all = slices.Delete(r.all, own[0], own[0]+1)
	} else if len(r.all) == rebalancesInAll {
		r.all = slices.Delete(r.all, 0, 1)
	}
	r.all = append(r.all, Rebalance{Began: now, Cause: fmt.Sprintf("%.1000s", t.Reason), IsEpoch: t.To == groups.Assigning,
		group: t.Group, coordinator: by})
}

// of returns a group's rebalances, newest first.
func (r *rebalances) of(group string) (own []Rebalance) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, b := range slices.Backward(r.all) {
		if b.group == group {
			own = append(own, b)
		}
	}
	return own
}

func (r *rebalances) reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all = nil
}

// Rebalances returns a group's latest rebalances, newest first.
func (n *Notes) Rebalances(group string) []Rebalance { return n.rebalances.of(group) }

// noteRebalance is called by the broker's loop.
func (n *Notes) noteRebalance(t groups.Transition) {
	switch {
	case n.Readers == nil:
	case t.To == groups.Empty:
		n.Readers.Forget(t.Group)
	case t.To != groups.Dead: // a replaced coordinator resigns late
		n.Readers.Rebalancing(t.Group, t.Generation, t.To == groups.Stable)
	}
}
