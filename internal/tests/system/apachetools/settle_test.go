package apachetools

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// settle waits until the controller has done all that it can, and each live broker knows the result.
func (c *cluster) settle() {
	c.t.Helper()
	if len(c.up) == 0 {
		return
	}
	c.check(testenv.Poll(testenv.Patience, func() error {
		z := c.znodes()
		if err := c.checkIdle(z); err != nil {
			return err
		}
		for id := range c.up {
			if err := c.checkInformed(id, z); err != nil {
				return fmt.Errorf("broker %d: %w", id, err)
			}
		}
		return nil
	}))
}

// live returns those of the brokers that are up.
func (c *cluster) live(ids []kafka.BrokerID) []kafka.BrokerID {
	return slicesx.Filter(ids, func(id kafka.BrokerID) bool { return c.up[id] })
}

func (c *cluster) allLive(ids []kafka.BrokerID) bool { return len(c.live(ids)) == len(ids) }

func (c *cluster) checkIdle(z *zkmeta.Cluster) error {
	if len(z.Brokers) != len(c.up) || z.Controller.Status != zkmeta.Present || z.Elections.Status == zkmeta.Present {
		return errors.New("brokers, a controller or an election are pending")
	}
	for _, move := range z.Reassignments.Payload {
		p := z.Partition(move.Partition)
		if begun := p != nil && len(p.Adding) > 0; !begun || c.allLive(move.Replicas) {
			return fmt.Errorf("the reassignment of %s is pending", move.Partition)
		}
	}
	for _, t := range z.Topics {
		for _, p := range t.Partitions {
			if !c.partitionIsIdle(t, p) {
				return fmt.Errorf("%s-%d is changing: %+v, %+v", t.Name, p.Partition, p.PartitionAssignment, p.State.Payload)
			}
		}
	}
	return nil
}

func (c *cluster) partitionIsIdle(t zkmeta.Topic, p zkmeta.Partition) bool {
	isr, live := p.State.Payload.ISR, c.live(p.Replicas)
	switch {
	case t.Deleting:
		return !c.allLive(p.Replicas)
	case len(p.Adding)+len(p.Removing) > 0 && c.allLive(kafka.Without(p.Replicas, p.Removing)):
		return false
	case p.State.Status != zkmeta.Present:
		return len(live) == 0
	case p.Leader() < 0:
		return len(c.live(isr)) == 0
	}
	return c.allLive(isr) && len(isr) == len(live)
}

func (c *cluster) checkInformed(id kafka.BrokerID, z *zkmeta.Cluster) error {
	ctx, cancel := context.WithTimeout(c.t.Context(), 10*time.Second)
	defer cancel()
	conn, err := wire.Dial(ctx, c.brokers[id].Addr(), wire.DialOptions{})
	if err != nil {
		return err
	}
	defer conn.Close()
	answer, err := conn.Request(ctx, &kmsg.MetadataRequest{Version: 8})
	if err != nil {
		return err
	}
	known := answer.(*kmsg.MetadataResponse)
	if len(known.Brokers) != len(c.up) || kafka.BrokerID(known.ControllerID) != z.Controller.Payload.Broker {
		return errors.New("it knows other brokers or another controller")
	}
	got, want := []string{}, []string{}
	for _, t := range known.Topics {
		for _, p := range t.Partitions {
			got = append(got, fmt.Sprint(*t.Topic, " ", p.Partition, p.Leader, p.Replicas, p.ISR))
		}
	}
	for _, t := range z.Topics {
		for _, p := range t.Partitions {
			if t.Deleting { // brokers may or may not still know it
				got = slices.DeleteFunc(got, func(line string) bool { return strings.HasPrefix(line, t.Name+" ") })
			} else if p.State.Status == zkmeta.Present {
				want = append(want, fmt.Sprint(t.Name, " ", p.Partition, p.Leader(), p.Replicas, p.State.Payload.ISR))
			}
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		return fmt.Errorf("it knows %q, and ZooKeeper has %q", got, want)
	}
	return nil
}
