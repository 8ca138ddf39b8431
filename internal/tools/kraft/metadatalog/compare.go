package metadatalog

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"unicode/utf16"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
)

// Difference is a field in which two images differ. Was or Is is nil where an
// image lacks the field. Secrets are described, never included.
type Difference struct {
	Between string `json:"between"` // such as "before, log"
	About   string `json:"about"`   // such as "pay", "pay-1" or "configuration of topic pay"
	Field   string `json:"field"`   // such as "isr" or "retention.ms"
	Was     any    `json:"was"`
	Is      any    `json:"is"`
}

// String returns the difference on one line, with long values shortened.
func (d Difference) String() string {
	text := func(v any) string {
		switch v := v.(type) {
		case nil:
			return "missing"
		case float64:
			return strconv.FormatFloat(v, 'f', -1, 64)
		case string:
			if runes := []rune(v); len(runes) > 60 {
				v = string(runes[:60]) + "…"
			}
			return strconv.Quote(v)
		}
		return fmt.Sprint(v)
	}
	return fmt.Sprintf("%s: %s was %s, is %s", d.About, d.Field, text(d.Was), text(d.Is))
}

// Compare returns the differences between two images in a fixed order, topics
// first, each labeled with between. A topic that only one image has is a single
// difference, in the field "topic", or none if was marks it for deletion.
func Compare(between string, was, is *Image) []Difference {
	c := comparison{between: between}
	covered := map[string]bool{}
	for _, name := range keysOfBoth(was.topics, is.topics) {
		a, b := was.topics[name], is.topics[name]
		switch {
		case a != nil && b != nil:
			c.topics(name, a, b)
			continue
		case a == nil:
			c.add(name, "topic", nil, b.id.String())
		case !a.deleting:
			c.add(name, "topic", a.id.String(), nil)
		}
		covered[aboutConfig(topicResource, name)] = true
	}
	for _, about := range keysOfBoth(was.entities, is.entities) {
		a, b := was.entities[about], is.entities[about]
		for _, field := range keysOfBoth(a, b) {
			if x, y := a[field], b[field]; !covered[about] && !equal(x, y) {
				c.add(about, field, shown(x), shown(y))
			}
		}
	}
	return c.found
}

type comparison struct {
	between string
	found   []Difference
}

func (c *comparison) add(about, field string, was, is any) {
	c.found = append(c.found, Difference{c.between, about, field, was, is})
}

func (c *comparison) topics(name string, a, b *topic) {
	if a.id != b.id {
		c.add(name, "topic_id", a.id.String(), b.id.String())
	}
	for _, n := range keysOfBoth(a.partitions, b.partitions) {
		about := name + "-" + strconv.Itoa(int(n))
		switch p, q := a.partitions[n], b.partitions[n]; {
		case p == nil:
			c.add(about, "replicas", nil, notNil(q.replicas))
		case q == nil:
			c.add(about, "replicas", notNil(p.replicas), nil)
		default:
			c.partitions(about, p, q)
		}
	}
}

func (c *comparison) partitions(about string, p, q *partition) {
	lists := func(field string, was, is brokers) {
		if !slices.Equal(was, is) {
			c.add(about, field, notNil(was), notNil(is))
		}
	}
	lists("replicas", p.replicas, q.replicas)
	lists("adding", p.adding, q.adding)
	lists("removing", p.removing, q.removing)
	oneState := p.hasState != q.hasState
	if oneState || p.leader != q.leader {
		c.add(about, "leader", p.ifKnown(p.leader), q.ifKnown(q.leader))
	}
	if oneState || p.leaderEpoch != q.leaderEpoch {
		c.add(about, "leader_epoch", p.ifKnown(p.leaderEpoch), q.ifKnown(q.leaderEpoch))
	}
	if oneState || !slices.Equal(p.isr, q.isr) && !slices.Equal(slicesx.SortedSet(p.isr), slicesx.SortedSet(q.isr)) {
		c.add(about, "isr", p.ifKnown(notNil(p.isr)), q.ifKnown(notNil(q.isr)))
	}
	if p.recovery != q.recovery {
		c.add(about, "leader_recovery_state", p.ifKnown(p.recovery), q.ifKnown(q.recovery))
	}
}

func (p *partition) ifKnown(value any) any {
	if !p.hasState {
		return nil
	}
	return value
}

// notNil returns a copy of list that is not null in JSON.
func notNil(list brokers) brokers { return append(brokers{}, list...) }

func keysOfBoth[K cmp.Ordered, V any](a, b map[K]V) []K {
	keys := slices.AppendSeq(make([]K, 0, len(a)), maps.Keys(a))
	for key := range b {
		if _, ok := a[key]; !ok {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

func equal(a, b any) bool { return a == b || standsFor(a, b) || standsFor(b, a) }

// standsFor reports whether stored is how a tree holds the value plain.
func standsFor(stored, plain any) bool {
	switch stored := stored.(type) {
	case encodedPassword:
		password, ok := plain.(secret)
		return ok && len(utf16.Encode([]rune(password))) == int(stored)
	case kraftBlock:
		return plain == stored.start || plain == stored.end+1
	}
	return false
}

// shown returns a value as a Difference holds it.
func shown(value any) any {
	switch v := value.(type) {
	case encodedPassword:
		return "(encoded password)"
	case secret:
		if passwordLength.MatchString(string(v)) {
			return "(encoded text used as the password)"
		}
		return "(secret)"
	case kraftBlock:
		return v.start
	}
	return value
}
