package incidents

import (
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// These tests check what is excused, and what fails a test.

// withFaults returns a round in which somePartition is on brokers 1 and 2, and otherPartition on 3 and 4.
func (r round) withFaults(f faults) round {
	f.replicas = map[kafka.TopicPartition][]kafka.BrokerID{somePartition: {1, 2}, otherPartition: {3, 4}}
	f.longestSession = time.Minute
	r.Faults = f
	return r
}

func TestAnExcuseIsOnlyForThePartitionsOfItsCause(t *testing.T) {
	one, two := []kafka.BrokerID{1}, []kafka.BrokerID{2}
	cause, limit := round.statedCause, round.statedLimit
	plain, lostDisk, unclean := round{}, lostDiskOf(somePartition), uncleanElectionOf(somePartition)
	for i, c := range []struct {
		excuse func(round, difference) string
		round
		kind string
	}{
		{cause, lostDisk.withFaults(faults{noWitness: true}), "lost acks=all"},
		{cause, lostDisk.withFaults(faults{roleLostAfterAll: true}), "on no disk acks=all"},
		{cause, lostDisk.withFaults(faults{troubledStops: []kafka.BrokerID{1, 3}}), "lost acks=all"},
		{cause, plain.withFaults(faults{troubledStops: one}), "pause"},
		{cause, plain.withFaults(faults{cutOff: one}), "lost acks=1"},
		{cause, plain.withFaults(faults{cutOff: []kafka.BrokerID{5}, noWitness: true, failed: one}), "pause"},
		{cause, plain.withFaults(faults{apart: []link{linkOf(1, 2)}, failed: []kafka.BrokerID{1, 3}}), "pause"},
		{cause, plain.withFaults(faults{apart: []link{linkOf(1, 3)}, failed: one}), "pause"},
		{cause, plain.withFaults(faults{denialWait: time.Second, failed: one}), "pause"},
		{limit, plain.withFaults(faults{cutOff: one}), "lost acks=1"},
		{limit, plain.withFaults(faults{hung: one, failed: []kafka.BrokerID{2, 3}}), "lost acks=1"},
		{limit, plain.withFaults(faults{hung: []kafka.BrokerID{1, 3}, failed: two}), "pause"},
		{limit, unclean.withFaults(faults{cutOff: []kafka.BrokerID{1, 3}}), "lost acks=all"},
		{limit, round{NeverCreated: []kafka.TopicPartition{somePartition}}, "pause"},
	} {
		if c.excuse(c.round, difference{kind: c.kind, partition: somePartition}) == "" {
			t.Errorf("case %d: %q is not excused", i, c.kind)
		}
		if why := c.excuse(c.round, difference{kind: c.kind, partition: otherPartition}); why != "" {
			t.Errorf("case %d: %q of another partition is excused by %q", i, c.kind, why)
		}
		if why := c.excuse(c.round, difference{kind: c.kind, partition: somePartition, promise: true}); why != "" {
			t.Errorf("case %d: a broken promise is excused by %q", i, why)
		}
	}
}

func TestOnlyStatedDifferencesAreAllowed(t *testing.T) {
	one := []kafka.BrokerID{1}
	allButALostDisk := round{}.withFaults(faults{cutOff: one, apart: []link{linkOf(1, 2)}, failed: one, troubledStops: one,
		noWitness: true, allFailed: true, roleLostAfterAll: true})
	outage := lostDiskOf(somePartition).withFaults(faults{allFailed: true})
	for i, c := range []struct {
		round
		difference
		stated bool
	}{
		{allButALostDisk, difference{kind: "lost acks=all"}, false},
		{allButALostDisk, difference{kind: "on no disk acks=all"}, false},
		{allButALostDisk, difference{kind: "unhealed"}, false},
		{allButALostDisk, difference{kind: "deleted", promise: true}, false},
		{allButALostDisk, difference{kind: "role", promise: true}, true},
		{round{}.withFaults(faults{apart: []link{linkOf(1, 3)}}), difference{kind: "role", promise: true}, false},
		{lostDiskOf(somePartition).withFaults(faults{cutOff: one}), difference{kind: "lost acks=all"}, false},
		{outage, difference{kind: "lost acks=all"}, false},
		{outage, difference{kind: "lost acks=1"}, false},
		{outage, difference{kind: "pause", excess: time.Minute}, true},
		{outage, difference{kind: "pause", excess: time.Minute + beat}, false},
		{round{}, difference{kind: "pause"}, false},
	} {
		c.partition = somePartition
		if cause := c.statedCause(c.difference); (cause != "") != c.stated {
			t.Errorf("case %d: the cause of %q is %q", i, c.kind, cause)
		}
	}
}

func TestAStatedLossExcusesNoLaterErasure(t *testing.T) {
	later := difference{round: 2, kind: "on no disk acks=all", partition: somePartition}
	v := verdict{differences: []difference{{round: 1, kind: "lost acks=all", partition: somePartition}, later}}
	v.ours.Rounds = []round{lostDiskOf(somePartition).withFaults(faults{noWitness: true}), {}}
	if v.withoutStated(script{Name: "written"}); len(v.differences) != 2 {
		t.Errorf("a written script has only %v", v.differences)
	}
	if v.withoutStated(script{Name: "seed-1"}); len(v.differences) != 1 || v.differences[0] != later {
		t.Errorf("a random walk has %v, want only %v", v.differences, later)
	}
}

func TestWhatFailsATest(t *testing.T) {
	differs := verdict{differences: []difference{{kind: "pause"}}}
	breaks := verdict{differences: []difference{{kind: "unhealed", promise: true}}}
	strict, byRate := &totals{}, &totals{byRate: true}
	if !strict.fails(differs) || !strict.fails(breaks) || strict.fails(verdict{}) {
		t.Error("fixed scripts must fail with any finding, and only then")
	}
	if byRate.fails(differs) || !byRate.fails(breaks) {
		t.Error("a fresh script must fail with a broken promise, and only then")
	}
	for _, c := range []struct {
		scripts, differing int
		fails              bool
	}{{199, 100, false}, {200, 8, false}, {200, 9, true}, {500, 20, false}, {500, 21, true}} {
		all := &totals{byRate: true}
		for i := range c.scripts {
			v := breaks // which is no part of the rate
			if i < c.differing {
				v = differs
			}
			all.add(script{}, v, nil)
		}
		if all.tooManyDiffer() != c.fails || all.broken != c.scripts-c.differing {
			t.Errorf("failing is %v for %v", all.tooManyDiffer(), all)
		}
	}
}
