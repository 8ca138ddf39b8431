package recovery

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
)

// Obstacle is a question that only the operator can answer. It covers all replicas with the same cause.
type Obstacle struct {
	Cause string `json:"cause"`
	// Candidates has the replicas in question. Evidence has sentences, mostly about the first partition among them.
	Candidates []Candidate `json:"replicas,omitempty"`
	Evidence   []string    `json:"evidence,omitempty"`
	Choices    []Choice    `json:"choices"`
}

// Choice is one way past an Obstacle.
type Choice struct {
	When        string   `json:"when"`
	Flags       []string `json:"flags,omitempty"` // to add to the command; none if When is all there is to do
	Price       *Price   `json:"price,omitempty"`
	Recommended bool     `json:"recommended"`
	// Ignore has values of --ignore for the replicas that the choice leaves out, with which the operator
	// can answer for a part of them.
	Ignore []string `json:"ignore,omitempty"`

	effect
}

// effect is what a choice does.
type effect struct {
	leaveOut  []replica
	otherLife bool     // leaveOut is of another topic of the same name
	accept    []string // risks that the operator takes, from the function risk
}

// risk names something that can go wrong with a topic, a partition or a replica.
func risk(kind string, subject any) string { return fmt.Sprint(kind, " ", subject) }

// Undecided is the error for scans with obstacles.
type Undecided []Obstacle

// Error lists the causes.
func (u Undecided) Error() string {
	return strings.Join(slicesx.Map(u, func(o Obstacle) string { return o.Cause }), "; ")
}

const answerFlag = "--answer"

// choice returns the choice that has an effect, with the one flag that selects it. The value of --answer is a
// digest of the effect, so it cannot apply to replicas that the operator was not asked about.
func (d *Disks) choice(when string, e effect, price *Price) Choice {
	c := Choice{When: when, Price: price, Ignore: d.selectors(e.leaveOut), effect: e}
	if len(c.Ignore) == 1 {
		c.Flags = ignoreFlags(c.Ignore[0])
		return c
	}
	verb, digest := "keep", sha256.New()
	if len(e.leaveOut) > 0 {
		verb = "leave-out"
	}
	for _, r := range e.leaveOut {
		fmt.Fprintln(digest, r.selector(), r.TopicID, r.Start, r.End)
	}
	fmt.Fprintln(digest, e.accept)
	c.Flags = []string{answerFlag, fmt.Sprintf("%s-%x", verb, digest.Sum(nil)[:4])}
	return c
}

func ignoreFlags(selector string) []string { return []string{"--ignore", selector} }

// selectors returns values of --ignore for some replicas. A single one stands for all that a broker has
// of a topic, or for a whole topic on several brokers.
func (d *Disks) selectors(some []replica) (list []string) {
	named := map[string]int{}
	for _, r := range some {
		named[r.Topic]++
		named[r.brokerSelector()]++
	}
	for _, r := range some {
		switch t := d.topic(r.Topic); {
		case named[r.Topic] == t.size:
			list = append(list, r.Topic)
		case named[r.brokerSelector()] == t.perBroker[r.broker]:
			list = append(list, r.brokerSelector())
		default:
			list = append(list, r.selector())
		}
	}
	return slicesx.SortedSet(list)
}

// decide leaves out what the backup supersedes, and applies the operator's answers. An answer can bring up
// further questions, so ask runs until no answer fits. It returns the disks that remain.
func (d *Disks) decide(b *Backup, ask func(*Disks) []Obstacle) (*Disks, error) {
	d = d.withoutSuperseded(b)
	unused := slices.Clone(d.answers)
	for {
		obstacles := ask(d)
		var chosen []Choice
		for _, o := range obstacles {
			given := slicesx.Filter(o.Choices, func(c Choice) bool { return c.answer() != "" && slices.Contains(unused, c.answer()) })
			if len(given) > 1 {
				return nil, errkind.Usage.Errorf("--answer %s and --answer %s answer the same question; give one of them", given[0].answer(), given[1].answer())
			}
			chosen = append(chosen, given...)
		}
		if len(chosen) == 0 {
			return d, undecided(obstacles, unused)
		}
		var out []leftOut
		accepted := maps.Clone(d.accepted)
		for _, c := range chosen {
			unused = slices.DeleteFunc(unused, func(answer string) bool { return answer == c.answer() })
			for _, r := range c.leaveOut {
				out = append(out, leftOut{r, byAnswer, c.otherLife})
			}
			for _, name := range c.accept {
				accepted[name] = true
			}
		}
		d = d.without(out)
		d.accepted = accepted
	}
}

// answer returns the choice's value of --answer, or "".
func (c Choice) answer() string {
	if len(c.Flags) == 2 && c.Flags[0] == answerFlag {
		return c.Flags[1]
	}
	return ""
}

// undecided returns nil if no question is open and no answer is left over.
func undecided(open []Obstacle, unused []string) error {
	const why = "fits no question, as when the scans or other flags have changed since it was printed"
	if len(open) == 0 && len(unused) > 0 {
		return errkind.Usage.Errorf("--answer %s %s; leave it out", unused[0], why)
	}
	for _, answer := range unused {
		open = append(open, Obstacle{Cause: "--answer " + answer + " " + why, Choices: []Choice{{When: "leave it out"}}})
	}
	if len(open) == 0 {
		return nil
	}
	return Undecided(open)
}

// Answer takes the operator's values of --answer.
func (d *Disks) Answer(answers []string) { d.answers = slicesx.SortedSet(answers) }

// grouped returns the items with equal keys together, in the order of their first members.
func grouped[T any](items []T, key func(T) string) (groups [][]T) {
	index := map[string]int{}
	for _, item := range items {
		k := key(item)
		if _, ok := index[k]; !ok {
			index[k], groups = len(groups), append(groups, nil)
		}
		groups[index[k]] = append(groups[index[k]], item)
	}
	return groups
}
