package consumergroup

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
)

// Loader rebuilds groups from the records of a partition of the offsets topic. It relies on no order between
// records of different keys, since compaction keeps only the last of each.
type Loader struct {
	config *Config
	topics Topics
	groups map[string]*loading
}

// loading is a Group whose members are not complete yet.
type loading struct {
	*Group
	subscriptions map[string]subscription
	targets       map[string][]partition
	progresses    map[string]progress
}

// NewLoader returns a Loader that has read nothing.
func NewLoader(config *Config, topics Topics) *Loader {
	return &Loader{config: config, topics: topics, groups: map[string]*loading{}}
}

// Load replays a record, and ignores those of other protocols. It returns the id of the group if the record shows
// that the group uses this protocol, and otherwise "". A record that cannot be read changes nothing.
func (l *Loader) Load(r Record) (group string, err error) {
	key := kbin.Reader{Src: r.Key}
	kind, name := key.Int16(), ""
	switch kind {
	case epochKey, assignmentEpochKey:
		group = key.String()
	case subscriptionKey, targetKey, progressKey, patternKey:
		group, name = key.String(), key.String()
	default:
		return "", nil
	}
	if !key.Ok() {
		return "", errors.New("its key is cut off")
	}
	if r.Value == nil {
		l.delete(kind, group, name)
		return "", nil
	}
	value := reader{kbin.Reader{Src: r.Value}}
	if version := value.Int16(); version != 0 {
		return "", fmt.Errorf("group %q: value version %d is not known; 0 is", group, version)
	}
	apply := value.decode(kind, name)
	if !value.Ok() {
		return "", fmt.Errorf("group %q: its value is cut off", group)
	}
	if l.groups[group] == nil {
		g := New(group, l.config, l.topics)
		g.resolved = map[string]resolution{}
		l.groups[group] = &loading{g, map[string]subscription{}, map[string][]partition{}, map[string]progress{}}
	}
	apply(l.groups[group])
	return group, nil
}

func (l *Loader) delete(kind int16, group, name string) {
	switch g := l.groups[group]; {
	case g == nil:
	case kind == epochKey:
		l.Forget(group)
	case kind == subscriptionKey:
		delete(g.subscriptions, name)
	case kind == targetKey:
		delete(g.targets, name)
	case kind == progressKey:
		delete(g.progresses, name)
	case kind == patternKey:
		delete(g.resolved, name)
	}
}

// Forget drops a group that has gone over to another protocol.
func (l *Loader) Forget(group string) { delete(l.groups, group) }

// Finish returns the groups by id. Their members' sessions begin now.
func (l *Loader) Finish(now time.Time) map[string]*Group {
	all := map[string]*Group{}
	for id, g := range l.groups {
		for _, memberID := range slices.Sorted(maps.Keys(g.subscriptions)) {
			m := newMember(memberID)
			m.subscription, m.sessionEnds = g.subscriptions[memberID], now.Add(l.config.SessionTimeout)
			m.target, m.hasTarget = g.targets[memberID]
			if p, ok := g.progresses[memberID]; ok {
				m.progress = p
			}
			g.setRevocationDeadline(now, m)
			g.put(memberID, m)
		}
		maps.DeleteFunc(g.resolved, func(pattern string, _ resolution) bool { return g.patterns[pattern] == 0 })
		g.Take()
		all[id] = g.Group
	}
	return all
}

// reader decodes the values that records.go encodes.
type reader struct{ kbin.Reader }

// decode returns a function that applies the value.
func (r *reader) decode(kind int16, name string) func(*loading) {
	switch kind {
	case epochKey:
		epoch, hash := r.Int32(), r.tagged().Int64()
		return func(g *loading) { g.epoch, g.topicsHash = epoch, hash }
	case assignmentEpochKey:
		epoch, at := r.Int32(), r.tagged().Int64()
		return func(g *loading) { g.assignmentEpoch, g.assignedAt = epoch, at }
	case subscriptionKey:
		s := r.subscription()
		return func(g *loading) { g.subscriptions[name] = s }
	case targetKey:
		target := slices.SortedFunc(maps.Keys(r.assignment(0)), partition.compare)
		return func(g *loading) { g.targets[name] = target }
	case progressKey:
		p := progress{epoch: r.Int32(), previousEpoch: r.Int32(), state: memberState(r.Int8())}
		p.assigned, p.revoking = r.assignment(p.epoch), r.assignment(p.epoch)
		return func(g *loading) { g.progresses[name] = p }
	default:
		resolved := resolution{topics: r.names(), version: r.Int64(), at: r.Int64()}
		return func(g *loading) { g.resolved[name] = resolved }
	}
}

// tagged reads the end of a structure, and returns its field with the tag 0. A missing one reads as zeros.
func (r *reader) tagged() *reader {
	field := &reader{}
	for n := r.Uvarint(); n > 0 && r.Ok(); n-- {
		if tag, bytes := r.Uvarint(), r.Span(int(r.Uvarint())); tag == 0 {
			field.Src = bytes
		}
	}
	return field
}

func (r *reader) numbers() (numbers []int32) {
	for n := r.CompactArrayLen(); n > 0 && r.Ok(); n-- {
		numbers = append(numbers, r.Int32())
	}
	return numbers
}

func (r *reader) names() (names []string) {
	for n := r.CompactArrayLen(); n > 0 && r.Ok(); n-- {
		names = append(names, r.CompactString())
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (r *reader) subscription() subscription {
	s := subscription{instanceID: r.CompactNullableString(), rackID: r.CompactNullableString(), clientID: r.CompactString(),
		clientHost: r.CompactString(), topicNames: r.names()}
	if pattern := r.CompactNullableString(); pattern != nil {
		s.pattern = *pattern
	}
	s.rebalanceTimeoutMS, s.assignor = r.Int32(), r.CompactNullableString()
	return s
}

// assignment reads partitions by topic. Older releases store no epochs with them, and the member's stands in.
func (r *reader) assignment(memberEpoch int32) assignment {
	a := assignment{}
	for n := r.CompactArrayLen(); n > 0 && r.Ok(); n-- {
		id, numbers, epochs := r.Uuid(), r.numbers(), r.tagged().numbers()
		for i, number := range numbers {
			epoch := max(memberEpoch, 0)
			if len(epochs) == len(numbers) {
				epoch = epochs[i]
			}
			a[partition{id, number}] = epoch
		}
	}
	return a
}
