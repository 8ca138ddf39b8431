package remedies

import (
	"fmt"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Brokers b, a and c stop in that order, and one loses its disks. Somebody starts up to two of them, and then asks doctor.
func TestLostDiskAmongThreeReplicas(t *testing.T) {
	cases := 0
	for _, lost := range "bac" {
		for _, started := range []string{"", "a", "b", "c", "ab", "ac", "ba", "bc", "ca", "cb"} {
			for _, defaultText := range []bool{true, false} {
				cases++
				if cases%sampling.Every(7) != 0 {
					continue
				}
				inBubble(t, fmt.Sprintf("%c lost, %q started, default text %v", lost, started, defaultText), func(t *testing.T) {
					c := loseOneOfThree(t, lost, started)
					c.wantLastCopiesSaved()
					(&reader{trial: c, defaultText: defaultText}).followToEnd(new(tally))
				})
			}
		}
	}
}

func loseOneOfThree(t *testing.T, lost rune, started string) *trial {
	s := scene{newTrial(t, circumstances{version: kafka.V3_9IV0, probe: true, coverage: &coverage{ran: map[string]bool{}}}), "t1", brokerIDs}
	s.flags = append(s.flags, "--probe")
	s.start(brokerIDs[:3]...)
	s.create("t1", "abc,bca,cab")
	s.settle()
	s.produceAll()
	for _, letter := range "bac" {
		s.halt(s.id(letter))
	}
	s.wipe(s.id(lost))
	for _, letter := range started {
		s.start(s.id(letter))
	}
	s.takeStock()
	return s.trial
}

// wantLastCopiesSaved checks the next step if a working leader lacks records. The audit counts those as lost already.
func (c *trial) wantLastCopiesSaved() {
	next := coursesOf(c.todo(c.diagnose())[0])[0]
	for _, r := range c.expected() {
		state, _ := c.state(r.TopicPartition)
		holders := c.holders(r.TopicPartition, r.value)
		if !c.up(state.Leader) || slices.ContainsFunc(holders, c.up) {
			continue
		}
		for _, id := range holders {
			starts := func(a report.Action) bool { return a.Kind == report.StartBroker && slices.Contains(a.Brokers, id) }
			if slices.ContainsFunc(next.Actions, starts) && !next.saves(id, r.TopicPartition) {
				c.t.Errorf("broker %d would truncate %s: %s", id, r, next.words)
			}
		}
	}
}
