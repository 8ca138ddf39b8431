package health

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
)

type ids = []kafka.BrokerID

func describe(f Facts) string {
	var words []string
	say := func(holds bool, word string, args ...any) {
		if holds {
			words = append(words, fmt.Sprintf(word, args...))
		}
	}
	say(f.Complete(), "complete")
	say(f.Leaderless, "leaderless")
	say(f.UnderReplicated(), "under-replicated")
	say(f.UnderMinISR(), "under-min-isr")
	say(len(f.Assignment.Adding) > 0, "adding %v", f.Assignment.Adding)
	say(len(f.OutOfSync) > 0, "out %v missing %v lagging %v", f.OutOfSync, f.Missing, f.Lagging)
	say(f.Shortfall > 0, "short %d", f.Shortfall)
	return strings.Join(words, ", ")
}

func TestFacts(t *testing.T) {
	three := kafka.ReplicaAssignment{Replicas: ids{1, 2, 3}}
	moving := kafka.ReplicaAssignment{Replicas: ids{1, 2, 3}, Adding: ids{3}, Removing: ids{2}}
	without3 := AllBut(ids{1, 2})
	for name, tc := range map[string]struct {
		p    Partition
		want string
	}{
		"healthy":            {Partition{Assignment: three, Leader: 1, ISR: ids{1, 2, 3}}, "complete"},
		"unread":             {Partition{Assignment: three, Leader: -1, Unread: true, MinISR: 2}, ""},
		"never led":          {Partition{Assignment: three, Leader: -1}, "leaderless, out [1 2 3] missing [1 2 3] lagging [1 2 3]"},
		"leader down":        {Partition{Assignment: three, Leader: 3, ISR: ids{1, 2, 3}, Down: without3}, "leaderless, out [3] missing [3] lagging []"},
		"follower down":      {Partition{Assignment: three, Leader: 1, ISR: ids{1, 2, 3}, Down: without3}, "under-replicated, out [3] missing [3] lagging []"},
		"down and needed":    {Partition{Assignment: three, Leader: 1, ISR: ids{1, 2, 3}, Down: without3, MinISR: 3}, "under-replicated, under-min-isr, out [3] missing [3] lagging [], short 1"},
		"lagging":            {Partition{Assignment: three, Leader: 1, ISR: ids{1, 2}, MinISR: 2}, "under-replicated, out [3] missing [3] lagging [3]"},
		"repeated member":    {Partition{Assignment: three, Leader: 1, ISR: ids{1, 1, 2, 3}, MinISR: 4}, "complete, short 1"},
		"minimum too high":   {Partition{Assignment: three, Leader: 1, ISR: ids{1, 2, 3}, MinISR: 4}, "complete, short 1"},
		"adding":             {Partition{Assignment: moving, Leader: 1, ISR: ids{1, 2}}, "adding [3], out [3] missing [] lagging []"},
		"adding and lagging": {Partition{Assignment: moving, Leader: 1, ISR: ids{1}}, "under-replicated, adding [3], out [2 3] missing [2] lagging [2]"},
		"removing":           {Partition{Assignment: moving, Leader: 1, ISR: ids{1, 3}}, "adding [3], out [2] missing [] lagging []"},
		"added and down":     {Partition{Assignment: moving, Leader: 1, ISR: ids{1, 3}, Down: without3}, "under-replicated, adding [3], out [2 3] missing [3] lagging []"},
		"adding before 2.4":  {Partition{Assignment: three, Leader: 1, ISR: ids{1, 2}, Requested: ids{1, 3}}, "adding [3], out [3] missing [] lagging []"},
		"ending before 2.4":  {Partition{Assignment: three, Leader: 1, ISR: ids{1, 3}, Requested: ids{1, 3}}, "out [2] missing [] lagging []"},
		"request not begun":  {Partition{Assignment: three, Leader: 1, ISR: ids{1, 2}, Requested: ids{3, 4}}, "under-replicated, out [3] missing [3] lagging [3]"},
		"observer":           {Partition{Assignment: three, Leader: 1, ISR: ids{1, 2}, Observers: true, MinISR: 2}, "out [3] missing [] lagging []"},
		"observer down":      {Partition{Assignment: three, Leader: 1, ISR: ids{1, 2}, Observers: true, Down: without3}, "under-replicated, out [3] missing [3] lagging [3]"},
		"observers and few":  {Partition{Assignment: three, Leader: 1, ISR: ids{1}, Observers: true, MinISR: 2}, "under-replicated, under-min-isr, out [2 3] missing [2 3] lagging [2 3], short 1"},
	} {
		if got := describe(Of(tc.p)); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestHealthyPartitionAllocatesNothing(t *testing.T) {
	all := ids{1, 2, 3}
	p := Partition{Assignment: kafka.ReplicaAssignment{Replicas: all}, Leader: 1, ISR: all, Down: AllBut(all)}
	if n := testing.AllocsPerRun(10, func() { Of(p) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
