package main

import (
	"errors"
	"fmt"
	"runtime"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// simulate plays all steps on one cluster.
func simulate(o options) (*result, error) {
	c, err := newCluster(o)
	if err != nil {
		return nil, err
	}
	const victim = 2
	for _, s := range []struct {
		name   string
		play   func() error
		absent kafka.BrokerID // the broker that is in no ISR afterwards, if any
	}{
		{"failover", c.failover, 0},
		{"one ISR shrinks and expands", c.flap, 0},
		{"a broker dies", func() error { c.die(victim); return nil }, victim},
		{"it returns", func() error { return c.comeBack(victim) }, 0},
		{fmt.Sprintf("rolling restart of %d", o.restarts), c.roll, 0},
	} {
		c.step = &step{name: s.name, bytesTo: make([]int, o.brokers+1)}
		began := c.zk.Now
		if err := errors.Join(s.play(), c.check(s.absent)); err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}
		c.step.took = c.zk.Now - began
		c.step.timeouts, c.link.timeouts = c.link.timeouts, 0
		c.steps = append(c.steps, c.step)
	}
	runtime.GC()
	c.restingHeap = liveHeap()
	return &c.result, nil
}

// check fails unless every partition is led, and every ISR has all replicas but absent.
func (c *cluster) check(absent kafka.BrokerID) error {
	right := 0
	c.ctrl.State().EachPartition(func(p *statemachine.Partition) {
		want := len(p.Assignment.Replicas)
		if slices.Contains(p.Assignment.Replicas, absent) {
			want--
		}
		if len(p.ISR) == want && slices.Contains(p.ISR, p.Leader) && !slices.Contains(p.ISR, absent) {
			right++
		}
	})
	if right != c.topics*c.partitions || c.warnings.Len() > 0 {
		return fmt.Errorf("%d of %d partitions are as they should be; the controller logged %q", right, c.topics*c.partitions, c.warnings.String())
	}
	return nil
}

// failover starts a controller that knows nothing.
func (c *cluster) failover() error {
	c.queue.Put(events.Startup{})
	c.settle()
	if n, s := c.topics*c.partitions, c.step; s.metadataEntries != n*c.brokers || s.replicaEntries != 3*n {
		return fmt.Errorf("brokers were told of %d partitions and %d replicas", s.metadataEntries, s.replicaEntries)
	}
	return nil
}

func (c *cluster) flap() error {
	one := c.ctrl.State().Topics()[0].Partitions()[:1]
	return errors.Join(c.alter(one, 2), c.alter(one, 3))
}

func (c *cluster) die(id kafka.BrokerID) {
	c.zk.EndSession(c.sessions[id])
	c.settle()
}

// comeBack registers a broker and lets it enter its ISRs. It catches up with all leaders at once,
// which is the cheapest case: their requests are handled together.
func (c *cluster) comeBack(id kafka.BrokerID) error {
	if err := c.register(id); err != nil {
		return err
	}
	c.settle()
	var own []*statemachine.Partition
	for _, r := range c.ctrl.State().ReplicasOn([]kafka.BrokerID{id}) {
		own = append(own, r.Partition)
	}
	return c.alter(own, 3)
}

// alter lets each leader ask, in one request, for ISRs of the first n replicas.
func (c *cluster) alter(ps []*statemachine.Partition, n int) (err error) {
	rows := make([][]events.AlterPartitionRow, c.brokers+1)
	for _, p := range ps {
		rows[p.Leader] = append(rows[p.Leader], events.AlterPartitionRow{ID: p.Topic.ID, Partition: p.Partition,
			LeaderEpoch: p.LeaderEpoch, ZKVersion: p.ZKVersion, ISR: slices.Clone(p.Assignment.Replicas[:n])})
	}
	reply := func(code kafka.ErrorCode, results []events.AlterPartitionResult) {
		if code != kafka.NoError || slices.ContainsFunc(results, func(r events.AlterPartitionResult) bool { return r.Error != kafka.NoError }) {
			err = errors.New("an ISR change was refused")
		}
	}
	for _, b := range c.ctrl.State().Brokers() {
		if len(rows[b.ID]) > 0 {
			c.queue.Put(events.AlterPartition{Broker: b.ID, BrokerEpoch: b.Epoch, Version: 3, Partitions: rows[b.ID], Reply: reply})
		}
	}
	c.settle()
	return err
}

// roll restarts brokers in turn, each after a controlled shutdown.
func (c *cluster) roll() error {
	for id := kafka.BrokerID(1); int(id) <= c.restarts; id++ {
		b, _ := c.ctrl.State().Broker(id)
		drained := false
		c.queue.Put(events.ControlledShutdown{Broker: id, BrokerEpoch: b.Epoch, Reply: func(code kafka.ErrorCode, remaining []kafka.TopicPartition) {
			drained = code == kafka.NoError && len(remaining) == 0
		}})
		if c.settle(); !drained {
			return fmt.Errorf("the controlled shutdown of broker %d failed", id)
		}
		c.die(id)
		if err := c.comeBack(id); err != nil {
			return err
		}
	}
	return nil
}
