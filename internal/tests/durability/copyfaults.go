package durability

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	faultsInBurst = 3
	// maxBursts ends a round whose faults keep missing.
	maxBursts = 30
)

// strike injects bursts of faults until the round counts. A burst begins once the copiers commit
// again, which may be long before all replicas have recovered from the last.
func (c *copying) strike(ctx context.Context) error {
	bursts := cmp.Or(c.o.Bursts, 3)
	for n := 0; ; n++ {
		missing := c.missing(bursts)
		switch {
		case n >= bursts && missing == "":
			return nil
		case n == maxBursts:
			return fmt.Errorf("the round does not count: %s in %d bursts", missing, n)
		}
		before := c.count(func(*CopyReport) {}).Commits
		if err := c.feed(ctx); err != nil {
			return err
		}
		if err := c.await(ctx, "commit again", func(context.Context) error {
			if c.count(func(*CopyReport) {}).Commits < before+2 {
				return errors.New("the copiers are stuck")
			}
			return nil
		}); err != nil {
			return err
		}
		c.burst(ctx, newFaultPicker(c.o.Seed+uint64(n)<<32, c.in.cluster))
		if err := c.in.cluster.Heal(ctx); err != nil {
			return fmt.Errorf("heal: %w", err)
		}
		c.o.Log("healed")
	}
}

// missing returns what has yet to happen for the round to count, or "".
func (c *copying) missing(bursts int) string {
	r := c.count(func(r *CopyReport) {
		r.TransactionCoordinators, r.GroupCoordinators = c.coordinators.changed(transactionTopic), c.coordinators.changed(kafka.OffsetsTopic)
	})
	switch {
	case r.Hits < 2*bursts:
		return "too few faults came while a transaction was open"
	case !slices.ContainsFunc(r.Acts, func(a Act) bool { return a.Op == Kill || a.Op == Crash }):
		return "no broker was killed"
	case r.TransactionCoordinators == 0 || r.GroupCoordinators == 0:
		return "a coordinator never changed"
	case r.Aborts == 0 || r.Fenced+r.Orphans == 0:
		return "no transaction was aborted, or none abandoned"
	}
	return ""
}

// burst injects a few faults and lets them work.
func (c *copying) burst(ctx context.Context, f *faultPicker) {
	f.ops = append(f.ops, ElectTransactions, ElectGroup, Move, Crash)
	if c.o.Relocate {
		f.ops = append(f.ops, Relocate, Relocate)
	}
	for _, topic := range []string{transactionTopic, kafka.OffsetsTopic} {
		if p, ok := c.coordinators.current(topic); ok {
			f.ids = append(f.ids, p.Leader) // twice as likely as the others
		}
	}
	if f.rng.IntN(3) > 0 {
		c.ambush(ctx, f)
	}
	for faults := 0; faults < faultsInBurst && ctx.Err() == nil; {
		pause, a := f.next()
		var ending chan struct{}
		if f.rng.IntN(2) == 0 {
			ending = c.ending // strike between the decision and the markers
		}
		select {
		case <-ending:
		case <-time.After(pause):
		}
		if c.inject(ctx, f, a); !remedy(a.Op) {
			faults++
		}
	}
	ctxtime.Sleep(ctx, time.Duration(f.rng.IntN(2500))*time.Millisecond)
}

func remedy(op Op) bool { return op == Restart || op == Resume || op == Mend }

// ambush kills a coordinator when a commit is decided and its markers are not replicated. Left to
// chance, that state lasts a millisecond.
func (c *copying) ambush(ctx context.Context, f *faultPicker) {
	var ready chan struct{}
	select {
	case ready = <-c.ambushes:
	case <-time.After(time.Second):
		return
	}
	var marked string
	for topic, partitions := range map[string]int32{c.out.o.Topic: c.out.o.Partitions, kafka.OffsetsTopic: statePartitions} {
		for p := range partitions {
			marked += fmt.Sprintf(" %s-%d", topic, p)
		}
	}
	all := func(a Act) {
		for _, a.Broker = range c.in.cluster.Brokers() {
			if err := c.perform(ctx, a, f.rng); err != nil { // it may still be starting
				c.o.Log("%s: %v", a, err)
			}
		}
	}
	all(Act{Op: Pause, Only: marked})
	close(ready)
	ctxtime.Sleep(ctx, 100*time.Millisecond)
	if p, ok := c.coordinators.current([]string{transactionTopic, kafka.OffsetsTopic}[f.rng.IntN(2)]); ok {
		f.down[p.Leader] = true
		if c.inject(ctx, f, Act{Op: Crash, Broker: p.Leader}) {
			c.count(func(r *CopyReport) { r.Ambushes++ })
		}
	}
	all(Act{Op: Resume})
}

// inject performs and counts an action, and reports whether it applied.
func (c *copying) inject(ctx context.Context, f *faultPicker, a Act) bool {
	open := c.open.Load() > 0
	if err := c.perform(ctx, a, f.rng); err != nil {
		f.undo(a)
		c.o.Log("%s: %v", a, err)
		return false
	}
	c.o.Log("%s", a)
	c.count(func(r *CopyReport) {
		if r.Acts = append(r.Acts, a); open && !remedy(a.Op) && a.Op != Prefer { // which may have nothing to do
			r.Hits++
		}
	})
	return true
}

func (c *copying) perform(ctx context.Context, a Act, rng *rand.Rand) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	topic := c.topics[rng.IntN(len(c.topics))]
	switch a.Op {
	case Relocate:
		return topic.relocate(ctx, a.Broker, rng)
	case ElectTransactions:
		return c.coordinators.handOver(ctx, transactionTopic)
	case ElectGroup:
		return c.coordinators.handOver(ctx, kafka.OffsetsTopic)
	}
	return topic.perform(ctx, a, rng)
}
