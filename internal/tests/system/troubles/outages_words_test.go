package troubles

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
)

// This file has all that the operator takes from doctor's words, because no typed field says it.

// conditionsInWords says when a condition with the fact "words" holds. ids are the brokers that the step is about.
var conditionsInWords = []struct {
	pattern string
	holds   func(o *operator, ids []int) bool
}{
	{`can be started$`, func(o *operator, ids []int) bool { return slices.ContainsFunc(ids, o.hasDisks) }},
	{`^the process has died$`, func(o *operator, ids []int) bool { return !slices.ContainsFunc(ids, o.runs) }},
	{`^it runs$`, func(o *operator, ids []int) bool { return slices.ContainsFunc(ids, o.runs) }},
	{`has just started$|are catching up$`, func(o *operator, _ []int) bool { return !o.waited }},
	// Every broker in these outages is new, so the operator does not wait for one that is dead or has a wrong port.
	{`has just started, as its znode says$`, func(o *operator, ids []int) bool {
		anyDead := slices.ContainsFunc(ids, func(id int) bool { return !o.runs(id) })
		return !o.waited && !anyDead && o.correctPort == nil
	}},
	{`^the log of broker \d+ has fetcher or disk errors$`, (*operator).logsErrors},
	{`^it stays out without such errors$`, func(o *operator, ids []int) bool { return !o.logsErrors(ids) }},
	{`^you have not restarted broker \d+ yet$`, func(*operator, []int) bool { return true }}, // a second restart fails as a circle
	{`^"rehearse stop \d+" passes$`, (*operator).mayStop},
	{`^that is not intended|^the assignment is right$|can be reached from here$`, func(*operator, []int) bool { return true }},
	{`^it came back as|^writes cannot wait$|^producers write faster|means another host`, func(*operator, []int) bool { return false }},
}

// stepsInWords says what to do for an alternative without actions.
var stepsInWords = []struct {
	pattern string
	do      func(o *operator)
}{
	{`^wait\b|back in sync$`, (*operator).awaitCatchingUp},
	{`advertised\.listeners`, func(o *operator) {
		ids := o.correctListeners()
		o.stopAll(ids...)
		o.startAll(ids...)
	}},
}

func (o *operator) holdsInWords(s step, a alternative, says string) bool {
	for _, c := range conditionsInWords {
		if regexp.MustCompile(c.pattern).MatchString(says) {
			return c.holds(o, brokersOf(s, a))
		}
	}
	o.Fatalf("UNKNOWN: whether %q holds, in %s", says, s.key())
	return false
}

func (o *operator) doAsItSays(s step, a alternative) {
	for _, known := range stepsInWords {
		if regexp.MustCompile(known.pattern).MatchString(a.Do) {
			known.do(o)
			return
		}
	}
	o.Fatalf("UNKNOWN: how to %q, in %s", a.Do, s.key())
}

var protocolSetting = regexp.MustCompile(`inter\.broker\.protocol\.version=\d+(\.\d+)+(-IV\d+)?`)

// prepareAsItSays does what an alternative's words ask for before its actions stop and start brokers.
func (o *operator) prepareAsItSays(s step, a alternative) {
	ids := brokersOf(s, a)
	if o.freeDisk != nil && (s.Name == "log-dir-failed" || strings.Contains(a.Do, "which may only be full")) {
		o.freeDisk()
		o.freeDisk = nil
	}
	if strings.Contains(a.Do, "advertised.listeners") {
		o.correctListeners()
	}
	if line := protocolSetting.FindString(a.Do); line != "" {
		for _, id := range ids {
			o.configure(id, line)
		}
	}
}

var confirmFlag = regexp.MustCompile(`--confirm \w+`)

// heedGaps does what a report says under "not checked" about work in progress, and reports whether there was anything new.
func (o *operator) heedGaps(d diagnosis) bool {
	for _, gap := range d.NotChecked {
		flag := confirmFlag.FindString(gap.How)
		switch {
		case o.heeded[gap.How]:
			continue
		case flag != "":
			o.confirm = strings.Fields(flag)
		case strings.Contains(gap.How, "minute"):
			_ = o.awaitOperations(time.Minute) // the next report judges what is left
		default:
			continue
		}
		o.heeded[gap.How] = true
		return true
	}
	return false
}

// brokersOf returns the brokers that an alternative starts, or else the one that its finding names.
func brokersOf(s step, a alternative) (ids []int) {
	for _, action := range a.Actions {
		if action.Kind == report.StartBroker {
			ids = append(ids, numbers(action.Brokers)...)
		}
	}
	var id int
	if _, err := fmt.Sscanf(namedBroker.FindString(s.About+" "+s.Says), "broker %d", &id); err == nil && ids == nil {
		return []int{id}
	}
	return ids
}

var namedBroker = regexp.MustCompile(`broker \d+`)

func (o *operator) logsErrors(ids []int) bool {
	return slices.ContainsFunc(ids, func(id int) bool {
		return regexp.MustCompile(`ReplicaFetcher|KafkaStorageException`).MatchString(o.brokers[id].Output())
	})
}

// mayStop reports whether the rehearsal of a broker's stop passes.
func (o *operator) mayStop(ids []int) bool {
	_, code := program.Run(o.T, "rehearse", "stop", fmt.Sprint(ids[0]), "--probe", "--zookeeper", o.zk.Addr())
	return code == 0
}

// awaitCatchingUp gives up after a while, since waiting may be the wrong advice.
func (o *operator) awaitCatchingUp() {
	program.Run(o.T, "wait", "--zookeeper", o.zk.Addr(), "--timeout", "45s")
	o.waited = true
}

// correctListeners returns the broker whose file it has changed, if one was wrong.
func (o *operator) correctListeners() (ids []int) {
	if o.correctPort != nil {
		ids = append(ids, o.correctPort())
		o.correctPort = nil
	}
	return ids
}
