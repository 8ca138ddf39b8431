package servecmd

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/zkcontroller/zkcontroller/assembly"
	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// isrChanges prints every change of a leader or an ISR with its cause. It never blocks the
// cluster: changes that arrive too fast are only counted.
type isrChanges struct {
	lines  chan string
	missed atomic.Int64
}

func newISRChanges() *isrChanges { return &isrChanges{lines: make(chan string, 100)} }

func (c *isrChanges) add(tp kafka.TopicPartition, change brokers.ISRChange) {
	verb := "grows"
	if len(change.To) < len(change.From) {
		verb = "shrinks"
	}
	c.put(time.UnixMilli(change.At), fmt.Sprintf("ISR of %s %s from %v to %v: %s", tp, verb, change.From, change.To, change.Cause))
}

// addLeadership queues a change that the controller made.
func (c *isrChanges) addLeadership(change assembly.LeadershipChange) {
	name := func(id kafka.BrokerID) string {
		if id == kafka.NoLeader {
			return "none"
		}
		return fmt.Sprint(id)
	}
	var parts []string
	if from, to := change.From.Leader, change.To.Leader; from != to {
		parts = append(parts, fmt.Sprintf("leader %s -> %s", name(from), name(to)))
	}
	if from, to := change.From.ISR, change.To.ISR; !slices.Equal(from, to) {
		parts = append(parts, fmt.Sprintf("ISR %v -> %v", from, to))
	}
	c.put(time.Now(), fmt.Sprintf("%s: %s: %s", change.Partition, strings.Join(parts, ", "), change.Cause))
}

func (c *isrChanges) put(at time.Time, line string) {
	select {
	case c.lines <- at.Format("15:04:05.000") + "  " + line:
	default:
		c.missed.Add(1)
	}
}

// printTo prints queued changes to w until end is called.
func (c *isrChanges) printTo(w io.Writer) (end func()) {
	leave, left := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(left)
		for {
			select {
			case line := <-c.lines:
				fmt.Fprintln(w, line)
			case <-leave:
				return
			}
			if n := c.missed.Load(); n > 0 && len(c.lines) == 0 {
				c.missed.Add(-n)
				fmt.Fprintf(w, "and %d more changes of ISRs\n", n)
			}
		}
	}()
	return func() { close(leave); <-left }
}
