package failover

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// answerFault is what happens to the answer to one of the controller's writes or requests.
type answerFault struct {
	name string
	// arm prepares the fault for the nth occasion, and calls hit when that comes.
	arm func(p *play, n int, hit func(what any))
}

var answerFaults = []answerFault{
	// A transaction begins with a check. Single creates are left out: zkstore finds out that they were applied
	// (TestLostAnswers), so the controller never sees the conflict that sim.Store would report.
	{"ZooKeeper's answer is lost", atStep([]string{"check", "set", "delete"}, func(p *play, st sim.Step) {
		p.w.Active().Store.Inject(sim.Fault{Op: st.Op, Path: st.Path, Effect: sim.LoseAnswer})
	})},
	{"ZooKeeper's answer is late", atStep([]string{"create", "set", "delete"}, func(p *play, _ sim.Step) { // brokers go on, and timers come due
		store := p.w.Active().Store
		count := store.After
		store.After = func(st sim.Step) {
			store.After = count
			count(st)
			p.hurry()
			p.w.Advance(2 * time.Second)
		}
	})},
	{"a broker's answer is lost", atRequest(func(p *play, to kafka.BrokerID) { // so it gets the request twice
		p.w.Brokers[to].Receive(p.w.Active().Links[to].Queue[0])
	})},
	{"a broker's answer is late", atRequest(func(p *play, to kafka.BrokerID) { // after all else, and after timeouts
		p.w.Mute[to] = true
		for range 2 {
			if err := p.w.Stabilize(); err != nil {
				panic(err)
			}
			p.w.Advance(2 * time.Second)
		}
		delete(p.w.Mute, to)
	})},
}

func atStep(ops []string, act func(*play, sim.Step)) func(*play, int, func(any)) {
	return func(p *play, n int, hit func(any)) {
		p.w.Active().Store.Before = func(st sim.Step) {
			if !slices.Contains(ops, st.Op) {
				return
			}
			if n--; n == -1 {
				hit(st)
				act(p, st)
			}
		}
	}
}

func atRequest(act func(*play, kafka.BrokerID)) func(*play, int, func(any)) {
	return func(p *play, n int, hit func(any)) {
		p.beforeRequest = func(to kafka.BrokerID) {
			if n--; n == -1 {
				hit(fmt.Sprint(p.w.Active().Links[to].Queue[0].Kind(), " to ", to))
				act(p, to)
			}
		}
	}
}

// deliverSingly handles events and delivers requests until none is left, and calls beforeRequest for each request.
func (p *play) deliverSingly() {
	for c, busy := p.w.Active(), true; busy; {
		for busy = false; c.Step(); {
		}
		for to := kafka.BrokerID(1); to <= 5; to++ {
			if l := c.Links[to]; l != nil && len(l.Queue) > 0 && p.w.Brokers[to].Session != 0 {
				p.beforeRequest(to)
				p.w.Deliver(c.ID, to)
				busy = true
			}
		}
	}
}

// suffer plays a scenario with a fault at its nth occasion; reached is false if it has fewer.
func suffer(s scenario, v kafka.ProtocolVersion, m answerFault, n int) (p *play, reached bool, err error) {
	arm := func(p *play) {
		m.arm(p, n, func(what any) {
			reached = true
			p.tell("  %s: %s", m.name, what)
		})
	}
	s.steps = slices.Concat(do{arm}, s.steps, do{wait, wait})
	p, err = run(s, v, 0)
	return p, reached, err
}

// sufferAll lets each fault hit every occasion of a scenario, or every nth one without TEST_FULL.
func sufferAll(t *testing.T, s scenario, stride int, versions ...kafka.ProtocolVersion) {
	for i, v := range versions {
		calm, _, err := suffer(s, v, answerFaults[0], -1)
		must(t, err)
		want := snapshot(calm.w)
		for j, m := range answerFaults {
			for n := (i + j) % sampling.Every(stride); ; n += sampling.Every(stride) {
				p, reached, err := suffer(s, v, m, n)
				must(t, err)
				if !reached {
					break
				}
				if bad := p.verdict(want); bad != "" {
					p.fail(t, s.name, v, bad)
					break
				}
			}
		}
	}
}

// TestEveryAnswer loses or delays the answer to each single write and request. The controller stays in office.
func TestEveryAnswer(t *testing.T) {
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) { sufferAll(t, s, 29, versionsOf(s)...) })
	}
}
