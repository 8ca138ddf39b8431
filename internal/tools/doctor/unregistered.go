package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/views"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A broker without a registration has usually died. But it may hang, be cut off from ZooKeeper, or be locked out: a
// restored ZooKeeper gives no session to a client that has seen later data. This file tells those apart.

const afterRestore = "start and stop no broker, since the znodes may name replicas that lack records; follow docs/recovery.md"

func restored() condition {
	return fact(report.Restored, "ZooKeeper was restored from a backup", nil, nil)
}

func notRestored() condition {
	return fact(report.NotRestored, "ZooKeeper was not restored from a backup", nil, nil)
}

// answersUnregistered reports whether a broker runs although it is not registered.
func (f *facts) answersUnregistered(id kafka.BrokerID) bool {
	b := f.answers.Broker(id)
	return f.comparable() && f.absent(id) && b != nil && b.Err == nil
}

// findBrokerUnregistered explains all that such a broker has missed. One that is ahead of ZooKeeper is zookeeper-behind.
func findBrokerUnregistered(c *check) {
	running := slicesx.Filter(c.unregistered(), c.answersUnregistered)
	if running == nil {
		return
	}
	c.unclaimed = slicesx.Filter(c.unclaimed, func(d views.Difference) bool { return d.Brokers == nil || len(kafka.Without(d.Brokers, running)) > 0 })
	for i, d := range c.unclaimed {
		c.unclaimed[i].Brokers = kafka.Without(d.Brokers, running)
	}
	for _, id := range running {
		name, b := humanize.Broker(id), c.answers.Broker(id)
		if !c.holds(name, 0) {
			continue
		}
		d := c.add(name, "it answers at %s, but is not registered", b.Address)
		if len(b.View.Value.Leads) > 0 {
			d.Says += "; records that it acknowledges as a second leader with acks=1 will be lost"
		}
		if c.mayKnowMore(b) {
			d.courses = append(d.courses, course{when: restored(), do: afterRestore, question: true, rerun: true})
		}
		d.remedyIf(fact(report.CutOff, "it logs that it cannot reach ZooKeeper", ids{id}, nil), "repair that connection, and it registers again").thenRerun().
			otherwise("restart it, since it does not register again by itself", restart(id)...).thenRerun()
	}
}

// mayKnowMore reports whether a broker's answers leave open that it has acknowledged records which ZooKeeper's ISR lacks.
// Elections after a restore can hide its later leader epochs, but not a replica that it had dropped from the ISR.
func (f *facts) mayKnowMore(b *brokermeta.Broker) bool {
	if !b.View.Known || b.View.Value.NoEpochs {
		return true
	}
	for tp, seen := range b.View.Value.Partitions {
		p := f.cluster.Partition(tp)
		if p != nil && seen != nil && slices.Contains(seen.ISR, b.ID) && len(kafka.Without(p.State.Payload.ISR, seen.ISR)) > 0 {
			return true
		}
	}
	return false
}

// askAboutUnregistered makes the first step that takes brokers for stopped say so, and adds what to do if they are not.
// Its first alternative stays the first, since it is the likeliest.
func (c *check) askAboutUnregistered() {
	unknown := slicesx.Filter(c.unregistered(), func(id kafka.BrokerID) bool { return !c.answersUnregistered(id) })
	names := func(brokers ids) bool { return len(kafka.Without(brokers, unknown)) < len(brokers) }
	takesForStopped := func(k course) bool {
		return slices.ContainsFunc(k.actions, func(a action) bool { return names(a.brokers) }) ||
			slices.ContainsFunc(k.when, func(part report.Condition) bool { return names(part.Brokers) })
	}
	i := slices.IndexFunc(c.findings, func(f finding) bool { return slices.ContainsFunc(f.courses, takesForStopped) })
	if i < 0 {
		return
	}
	f := &c.findings[i]
	n := slices.IndexFunc(f.courses, takesForStopped)
	likeliest := f.courses[n]
	var others []course
	var current condition
	if c.liveBrokers() == 0 || c.mayHideRestore() || slices.ContainsFunc(c.notable, c.restsOnISR) {
		others, current = []course{{when: restored(), do: afterRestore, question: true, rerun: true}}, notRestored()
	}
	f.courses[n].when = slices.Concat(likeliest.when, fact(report.Stopped, "no process of "+humanize.Brokers(unknown)+" runs", unknown, nil), current)
	f.insert(n+1, slices.Concat(others, c.whileRunning(unknown, likeliest))...)
}

// restsOnISR reports whether several replicas of an offline partition are down. A restore looks the same, but its ISR may be out of date.
func (f *facts) restsOnISR(p partition) bool {
	return f.leaderless(p) && len(slicesx.Filter(p.Replicas, f.absent)) > 1
}

// whileRunning returns the alternatives for brokers whose process may run. then is what to do once it has ended.
func (c *check) whileRunning(brokers ids, then course) (all []course) {
	var silent []string
	var refusal error
	if c.answers != nil {
		for _, u := range c.answers.Unheard {
			if u.Silent {
				silent = append(silent, u.Address)
			} else {
				refusal = u.Err
			}
		}
	}
	who := "its process"
	if len(brokers) > 1 {
		who = "one of them"
	}
	runs := fact(report.Running, who+" runs", brokers, nil)
	if silent != nil {
		const kill = "it hangs, so kill it, unless its log shows that it is still starting"
		hangs := condition{{Fact: report.Hangs, Brokers: brokers, Addresses: silent, Says: who + " runs at " + strings.Join(silent, " or ") + ", where nothing answers"}}
		if len(brokers) > 1 {
			hangs[0].Says += ", and none runs elsewhere"
		}
		k := course{when: hangs, do: kill, actions: []action{stop(brokers...)}, rerun: true}
		if len(brokers) == 1 && then.has(report.StartBroker) && then.before == nil && !then.writes() {
			k = then
			k.when, k.do, k.actions = hangs, kill+"; then "+then.do, slices.Concat([]action{stop(brokers...)}, then.actions)
		}
		all, runs[0].Says = append(all, k), who+" runs at another address"
	}
	ask := course{when: runs, actions: []action{askDirectly(brokers)}, rerun: true,
		do: "run doctor again with its address in --bootstrap-server, to see whether it hangs"}
	if c.Ask == nil {
		ask.do = "run doctor again with --probe, and with its address in --bootstrap-server, to see whether it hangs"
	} else if refusal != nil {
		ask.do = fmt.Sprintf("run doctor again with its address in --bootstrap-server, and with a --command-config that it accepts (%v); if you have none, restart it", refusal)
	}
	return append(all, ask)
}
