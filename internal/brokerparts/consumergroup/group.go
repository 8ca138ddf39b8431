package consumergroup

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// firstEpoch is that of a group which nobody has joined yet.
const firstEpoch = 1

// Group is one group of the consumer protocol. It is not safe for concurrent use.
type Group struct {
	id     string
	config *Config
	topics Topics

	epochs
	members  map[string]*member
	resolved map[string]resolution // by pattern; it is replaced as a whole

	// These follow from the members; see put.
	static   map[string]string    // member ids by instance id
	owners   map[partition]string // member ids
	names    map[string]int       // how many members subscribe to each topic by its name
	patterns map[string]int       // how many members have each

	change Change
}

// epochs is the state of a group apart from its members and patterns.
type epochs struct {
	epoch           int32
	topicsHash      int64 // of the subscribed topics in that epoch
	assignmentEpoch int32
	assignedAt      int64 // ms; 0 lets the next assignment come at once

	hashedRevision, matchedRevision int64 // of Topics, when the hash and the patterns were last checked
}

// member is a member of a Group. Only its deadlines are changed in place, so that a Change can be undone.
type member struct {
	id string
	subscription
	progress
	target    []partition // sorted
	hasTarget bool

	sessionEnds time.Time
	revokeBy    time.Time // zero unless it has partitions to give up
}

// subscription is what a member has said about itself.
type subscription struct {
	instanceID, rackID   *string
	clientID, clientHost string
	topicNames           []string // sorted
	pattern              string
	rebalanceTimeoutMS   int32
	assignor             *string
}

func (s subscription) equal(o subscription) bool {
	return sameText(s.instanceID, o.instanceID) && sameText(s.rackID, o.rackID) && sameText(s.assignor, o.assignor) &&
		s.clientID == o.clientID && s.clientHost == o.clientHost && s.pattern == o.pattern &&
		s.rebalanceTimeoutMS == o.rebalanceTimeoutMS && slices.Equal(s.topicNames, o.topicNames)
}

func sameText(a, b *string) bool { return a == b || a != nil && b != nil && *a == *b }

// New returns a group without members, which has no records yet.
func New(id string, config *Config, topics Topics) *Group {
	g := &Group{id: id, config: config, topics: topics, epochs: epochs{epoch: firstEpoch, assignmentEpoch: firstEpoch}}
	g.clearMembers()
	return g
}

func (g *Group) clearMembers() {
	g.members, g.static, g.owners = map[string]*member{}, map[string]string{}, map[partition]string{}
	g.names, g.patterns = map[string]int{}, map[string]int{}
}

// put replaces the member with an id by m, which may be nil.
func (g *Group) put(id string, m *member) {
	old := g.members[id]
	if old == nil || m == nil || !slices.Equal(old.topicNames, m.topicNames) {
		g.countNames(old, -1)
		g.countNames(m, 1)
	}
	if old != nil {
		delete(g.members, id)
		if old.instanceID != nil && g.static[*old.instanceID] == id {
			delete(g.static, *old.instanceID)
		}
		for p := range old.owned {
			if g.owners[p] == id {
				delete(g.owners, p)
			}
		}
		g.countPattern(old.pattern, -1)
	}
	if m == nil {
		if len(g.members) == 0 {
			g.clearMembers() // maps do not shrink
		}
		return
	}
	g.members[id] = m
	if m.instanceID != nil {
		g.static[*m.instanceID] = id
	}
	for p := range m.owned {
		g.owners[p] = id
	}
	g.countPattern(m.pattern, 1)
}

// countNames counts the topics that m names. m may be nil.
func (g *Group) countNames(m *member, by int) {
	if m == nil {
		return
	}
	for _, name := range m.topicNames {
		if g.names[name] += by; g.names[name] == 0 {
			delete(g.names, name)
		}
	}
}

func (g *Group) countPattern(pattern string, by int) {
	if g.patterns[pattern] += by; g.patterns[pattern] == 0 || pattern == "" {
		delete(g.patterns, pattern)
	}
}

// sortedMembers returns the members by id.
func (g *Group) sortedMembers() []*member {
	return slices.SortedFunc(maps.Values(g.members), func(a, b *member) int { return cmp.Compare(a.id, b.id) })
}

// State is the state of a Group.
type State int

// The states of a Group.
const (
	Empty       State = iota
	Assigning         // it has no target assignment for its epoch
	Reconciling       // a member has not reached its target
	Stable
)

// State returns the group's state.
func (g *Group) State() State {
	switch {
	case len(g.members) == 0:
		return Empty
	case g.epoch > g.assignmentEpoch:
		return Assigning
	}
	for _, m := range g.members {
		if !m.reconciled(g.assignmentEpoch) {
			return Reconciling
		}
	}
	return Stable
}

// Epoch returns the group's epoch.
func (g *Group) Epoch() int32 { return g.epoch }

// Size returns the number of members.
func (g *Group) Size() int { return len(g.members) }

// Subscribes reports whether a member subscribes to a topic, by its name or by a pattern.
func (g *Group) Subscribes(topic string) bool {
	for pattern := range g.patterns {
		if _, matched := slices.BinarySearch(g.resolved[pattern].topics, topic); matched {
			return true
		}
	}
	return g.names[topic] > 0
}

// subscribedTopics returns the existing topics to which any member subscribes, in no order.
func (g *Group) subscribedTopics() []Topic {
	names := maps.Clone(g.names)
	for pattern := range g.patterns {
		for _, name := range g.resolved[pattern].topics {
			names[name]++
		}
	}
	return g.existing(slices.Collect(maps.Keys(names)))
}

// topicsOf returns the existing topics to which a member subscribes, by name.
func (g *Group) topicsOf(m *member) []Topic {
	names := slices.Concat(m.topicNames, g.resolved[m.pattern].topics)
	slices.Sort(names)
	return g.existing(slices.Compact(names))
}

func (g *Group) existing(names []string) []Topic {
	topics := make([]Topic, 0, len(names))
	for _, name := range names {
		if t, exists := g.topics.Named(name); exists {
			topics = append(topics, t)
		}
	}
	return topics
}

// raiseEpoch begins a new epoch for a reason. Without one, it does so only if the subscribed topics have changed.
func (g *Group) raiseEpoch(reason string) {
	g.begin()
	hash := hashOf(g.subscribedTopics())
	g.hashedRevision = g.topics.Revision()
	if reason == "" && hash == g.topicsHash {
		return
	}
	g.epoch++
	g.topicsHash = hash
	g.write(g.epochRecord())
	reason = cmp.Or(reason, "a subscribed topic was created, grown or deleted")
	g.change.Epochs = append(g.change.Epochs, NewEpoch{Epoch: g.epoch, Reason: reason})
}
