package incidents

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// A random walk meets the differences that docs/where-we-differ.md states under "Where run can do worse". Each has a
// cause that the steps of a round show. Written scripts get no such allowance.

// troubles are the causes of stated differences that a round has had.
type troubles struct {
	brokenLink       bool // between "run" and a broker
	brokersApart     bool // a link between two brokers is broken
	survivorsHung    bool // all brokers that reached ZooKeeper
	anyHung          bool // a broker hung
	anyFailed        bool // a broker was down or cut off from ZooKeeper
	allFailed        bool // no broker ran and reached ZooKeeper
	recovering       bool // after that, one did again
	failedAgain      bool // and then none
	roleLostAfterAll bool // after all had failed, "run" was stopped, deposed or cut off from ZooKeeper
	troubledStop     bool // a broker was shutting down while the controller that Kafka would have had could not serve it
	lostDisk         bool
	longestSession   time.Duration
	brokersStopping  []party
}

// noteTroubles follows every step.
func (p *play) noteTroubles(words []string) {
	t := &p.round.Troubles
	t.longestSession = p.script.longestSession() + tickTime
	t.survivorsHung = t.survivorsHung || p.round.Grace > 0
	switch words[0] {
	case "wipe":
		t.lostDisk = true
	case "stop":
		t.brokersStopping = append(t.brokersStopping, p.brokers(words[1])...)
	case "finish":
		t.brokersStopping = slices.DeleteFunc(t.brokersStopping, func(id party) bool { return slices.Contains(p.brokers(words[1]), id) })
	}
	anySurvives, anyAway := false, p.zkDown || p.links[runToZooKeeper] != open
	for _, id := range p.script.ids() {
		reachesZooKeeper := p.links[linkOf(id, zooKeeperID)] == open
		t.brokenLink = t.brokenLink || p.links[linkOf(id, ourID)] != open
		t.brokersApart = t.brokersApart || slices.ContainsFunc(p.script.ids(), func(other party) bool { return p.links[linkOf(id, other)] != open })
		t.anyHung = t.anyHung || p.hung[id]
		t.anyFailed = t.anyFailed || !p.running[id] || !reachesZooKeeper
		anySurvives = anySurvives || p.running[id] && reachesZooKeeper
		anyAway = anyAway || !reachesZooKeeper || !p.running[id] && !slices.Contains(t.brokersStopping, id)
	}
	losesRole := slices.Contains([]string{"power-off", "kill-controller", "crash-controller", "hand-back", "depose"}, words[0]) || p.links[runToZooKeeper] != open
	t.roleLostAfterAll = t.roleLostAfterAll || t.allFailed && losesRole
	t.failedAgain = t.failedAgain || t.recovering && !anySurvives
	t.recovering = t.recovering || t.allFailed && anySurvives
	t.allFailed = t.allFailed || !anySurvives
	t.troubledStop = t.troubledStop || anyAway && len(t.brokersStopping) > 0
}

// statedCause returns the stated cause of a difference, or "".
func (t troubles) statedCause(d difference) string {
	losesAll, losesOne := strings.HasSuffix(d.kind, acksAll.String()), strings.HasSuffix(d.kind, acksOne.String())
	delays := d.kind == "pause"
	switch {
	case (losesAll || losesOne) && t.lostDisk && (t.survivorsHung || t.brokenLink):
		return "a disk is lost while no witness answers"
	case (delays || losesOne) && t.brokenLink:
		return "a broker is cut off from run"
	case t.troubledStop && (delays || losesOne || losesAll && t.lostDisk):
		return "a broker stops during another failure"
	case (delays || losesOne) && t.brokersApart && t.anyFailed:
		return "a broker fails while it is cut off from another"
	case d.kind == "role" && t.brokersApart:
		return "a follower is cut off from its leader"
	case (losesAll || losesOne) && t.lostDisk && t.roleLostAfterAll:
		return "run loses the role while all brokers are down"
	case delays && t.allFailed && (d.excess <= t.longestSession || t.failedAgain): // two pauses may then become one
		return "all brokers fail"
	}
	return ""
}

// withoutStated removes the stated differences and returns their causes. Both plays begin the next round from different
// records then, so a loss that only comes to light there has the same cause.
func (v *verdict) withoutStated(s script) (causes []string) {
	if !strings.HasPrefix(s.Name, "seed-") {
		return nil
	}
	lossStated := false
	v.differences = slices.DeleteFunc(v.differences, func(d difference) bool {
		if d.round > len(v.ours.Rounds) {
			return false
		}
		cause := v.ours.Rounds[d.round-1].Troubles.statedCause(d)
		if cause != "" && !slices.Contains(causes, cause) {
			causes = append(causes, cause)
		}
		lossStated = lossStated || cause != "" && strings.HasPrefix(d.kind, "lost")
		return cause != "" || lossStated && strings.HasPrefix(d.kind, "on no disk")
	})
	return causes
}

func TestOnlyStatedDifferencesAreAllowed(t *testing.T) {
	allButALostDisk := troubles{brokenLink: true, survivorsHung: true, allFailed: true, troubledStop: true, roleLostAfterAll: true,
		brokersApart: true, anyFailed: true}
	outage := troubles{allFailed: true, lostDisk: true, longestSession: time.Minute}
	for i, c := range []struct {
		troubles
		difference
		stated bool
	}{
		{allButALostDisk, difference{kind: "lost acks=all"}, false},
		{allButALostDisk, difference{kind: "on no disk acks=all"}, false},
		{allButALostDisk, difference{kind: "unhealed"}, false},
		{allButALostDisk, difference{kind: "deleted"}, false},
		{troubles{survivorsHung: true, lostDisk: true}, difference{kind: "lost acks=all"}, true},
		{outage, difference{kind: "lost acks=all"}, false},
		{outage, difference{kind: "lost acks=1"}, false},
		{outage, difference{kind: "pause", excess: time.Minute}, true},
		{outage, difference{kind: "pause", excess: time.Minute + beat}, false},
		{troubles{}, difference{kind: "pause"}, false},
	} {
		if cause := c.statedCause(c.difference); (cause != "") != c.stated {
			t.Errorf("case %d: the cause of %q is %q", i, c.kind, cause)
		}
	}
}
