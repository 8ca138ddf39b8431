package transition

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// fewPaths is the most paths that are shown without being asked for. Three partitions nearly always fit.
const fewPaths = 12

// String returns "NewReplica -> OnlineReplica" or "loaded as OnlineReplica".
func (k Kind) String() string {
	switch k.Cause {
	case statemachine.Loaded:
		return "loaded as " + k.To
	case statemachine.Forgotten:
		return k.From + " -> " + k.To + " (forgotten)"
	}
	return k.From + " -> " + k.To
}

// String returns the step as a path of its own.
func (s Step) String() string { return pathOf(s).String() }

// Path is the states that a partition, or some of its replicas, went through in one event.
type Path struct {
	Partition kafka.TopicPartition
	Brokers   []kafka.BrokerID // nil for the partition itself
	States    string
	last      string
}

func pathOf(s Step) Path {
	p := Path{Partition: s.Name(), States: s.Kind.String(), last: s.To}
	if s.OfReplica() {
		p.Brokers = []kafka.BrokerID{s.Broker}
	}
	return p
}

func (p *Path) extend(k Kind) {
	if k.From == p.last && k.Cause == "" {
		p.States += " -> " + k.To
	} else {
		p.States += "; " + k.String()
	}
	p.last = k.To
}

// Replicas returns "replica 1" or "replicas 1,2", or "" for a partition.
func (p Path) Replicas() string {
	switch len(p.Brokers) {
	case 0:
		return ""
	case 1:
		return "replica " + humanize.BrokerIDs(p.Brokers)
	}
	return "replicas " + humanize.BrokerIDs(p.Brokers)
}

// String returns "orders-0 replicas 1,2: NewReplica -> OnlineReplica".
func (p Path) String() string {
	if len(p.Brokers) == 0 {
		return fmt.Sprintf("%s: %s", p.Partition, p.States)
	}
	return fmt.Sprintf("%s %s: %s", p.Partition, p.Replicas(), p.States)
}

// Paths joins the listed steps. Each partition comes before its replicas, and those that went the same way share a path.
func (l *List) Paths() (all []Path) {
	var order []kafka.TopicPartition
	paths := map[kafka.TopicPartition][]Path{}
	for _, s := range l.Transitions {
		own, first := paths[s.Name()], pathOf(s)
		if own == nil {
			order = append(order, s.Name())
		}
		if i := slices.IndexFunc(own, func(p Path) bool { return slices.Equal(p.Brokers, first.Brokers) }); i >= 0 {
			own[i].extend(s.Kind)
		} else {
			paths[s.Name()] = append(own, first)
		}
	}
	for _, tp := range order {
		own, begin := paths[tp], len(all)
		slices.SortFunc(own, func(a, b Path) int { return slices.Compare(a.Brokers, b.Brokers) })
		for _, p := range own {
			if i := slices.IndexFunc(all[begin:], func(other Path) bool { return other.States == p.States }); i >= 0 {
				all[begin+i].Brokers = append(all[begin+i].Brokers, p.Brokers...)
			} else {
				all = append(all, p)
			}
		}
	}
	return all
}

// Brief returns a line for each path if they are few, and otherwise a line for each kind.
func (l *List) Brief() (lines []string, summarized bool) {
	if l.Uncounted() == l.OmittedTransitions { // otherwise the counts know more than the paths
		if paths := l.Paths(); len(paths) <= fewPaths {
			return slicesx.Map(paths, Path.String), false
		}
	}
	return l.CountLines(), true
}

// CountLines returns a line such as "NewReplica -> OnlineReplica: 30 times" for each kind.
func (l *List) CountLines() []string {
	bound := ""
	if l.Uncounted() > 0 {
		bound = "at least "
	}
	return slicesx.Map(l.TransitionCounts, func(c Count) string { return c.Kind.String() + ": " + bound + humanize.Counted(c.Count, "time") })
}
