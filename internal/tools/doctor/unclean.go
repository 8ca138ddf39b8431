package doctor

import (
	"fmt"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// candidates returns the replicas that an unclean election can choose. It takes the first.
func (f *facts) candidates(p partition) ids {
	return slicesx.Filter(p.Replicas, func(id kafka.BrokerID) bool { return f.eligible.Registered(id) && !f.failed(p, id) })
}

func (f *facts) lengths(p partition) brokermeta.Lengths {
	return f.answers.Lengths(p.id(), f.candidates(p))
}

// uncleanChoice is the same for partitions whose logs call for the same remedy.
func (f *facts) uncleanChoice(p partition) string {
	l := f.lengths(p)
	if !l.Known() {
		return ""
	}
	longest, preferred := l.Longest()
	return fmt.Sprint(l.Exact, longest, slicesx.SortedSet(preferred))
}

// showLengths adds how much the live replicas have: for a few partitions to the text, and for all to the evidence.
func (c *check) showLengths(d draft, ps []partition) {
	const shown = 3
	if !c.lengths(ps[0]).Known() {
		return
	}
	for i, p := range ps {
		l := c.lengths(p)
		if i < shown {
			d.Says += fmt.Sprintf("; %s has %v", p, l)
		}
		d.evidence(p.statePath(), p.State.Stat, "%v", l)
	}
	if len(ps) > shown {
		d.Says += "; -o json has the others"
	}
}

// electUnclean adds the remedies for partitions with the same uncleanChoice. Only end offsets
// settle which replica should lead. Without them, the user has to compare the logs.
func (c *check) electUnclean(d draft, ps []partition) {
	c.showLengths(d, ps)
	l, condition := c.lengths(ps[0]), "the in-sync replicas are gone for good"
	chosen, others := humanize.Broker(l.Brokers[0]), l.Brokers[1:]
	do := "elect " + chosen + ", which is out of sync; the records that it lacks are lost"
	switch {
	case len(others) == 0:
	case l.Exact:
		longest, preferred := l.Longest()
		do = "elect " + humanize.Broker(longest) + ", which has the longest live log but is out of sync; the records that it lacks are lost"
		if len(preferred) > 0 {
			// Another run of doctor would also offer the partitions of which these brokers have the longest log.
			stop := humanize.Brokers(preferred)
			do = fmt.Sprintf(`FIRST stop %s, or a shorter log would win; do so only if "rehearse stop %s" passes, and wait until "status" shows it; then %s; afterwards start %s again`,
				stop, strings.Join(slicesx.Map(preferred, humanize.Number), " "), do, stop)
		}
	default:
		how := "doctor --probe, or kafka-log-dirs.sh"
		if l.Known() {
			how = "kafka-dump-log.sh; " + brokermeta.SizesMislead
		} else if c.answers != nil {
			how = "kafka-dump-log.sh"
		}
		// During a reassignment the first replica is often a new one, which has the least.
		d.remedy(condition+", and the log is longer on "+strings.Join(slicesx.Map(others, humanize.Broker), " or ")+" than on "+chosen+" ("+how+")",
			"stop "+chosen+" and run doctor again, since the election would choose it and the longer log would be cut; "+
				"do so only if \"rehearse stop "+humanize.Number(l.Brokers[0])+"\" passes, and start it again after the election")
		condition += ", and " + chosen + " has the longest log"
	}
	// As an argument, orders-0 could also name a topic, and a leading dash would make it a flag.
	command := c.viaBrokers("elect", "unclean", "--partition", ps[0].String())
	if command.line == "" {
		do += "; run \"elect unclean\" from a host that reaches a broker"
	} else if len(ps) > 1 {
		command = piped(zkpaths.EncodePreferredElection(slicesx.Map(ps, partition.id)), c.viaBrokers("elect", "unclean", "--path-to-json-file", "-"))
	}
	d.remedy(condition, do, command)
}
