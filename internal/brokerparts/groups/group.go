package groups

import (
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// State is the state of a group.
type State uint8

const (
	Empty               State = iota // no members, but possibly offsets
	PreparingRebalance               // waiting for the members to join
	CompletingRebalance              // waiting for the leader's assignment
	Stable                           // every member may fetch its assignment
	Dead                             // deleted, or moved to another coordinator

	// Only groups of the consumer protocol (KIP-848) have these two.
	Assigning   // the group's epoch has risen, and it has no target assignment for it yet
	Reconciling // not all members have reached the target assignment
)

// String returns Kafka's name.
func (s State) String() string {
	switch s {
	case Empty:
		return "Empty"
	case PreparingRebalance:
		return "PreparingRebalance"
	case CompletingRebalance:
		return "CompletingRebalance"
	case Stable:
		return "Stable"
	case Dead:
		return "Dead"
	case Assigning:
		return "Assigning"
	case Reconciling:
		return "Reconciling"
	}
	return "State(" + strconv.Itoa(int(s)) + ")"
}

// consumerProtocol is the protocol type whose subscriptions the coordinator can parse.
const consumerProtocol = "consumer"

// protocol is a protocol that a member supports, with the member's metadata for it.
type protocol struct {
	name     string
	metadata []byte
}

// member is a group member. Its join or sync callback is set while that request is pending.
type member struct {
	id         string
	instance   *string // group.instance.id of a static member
	clientID   string
	clientHost string
	rebalance  time.Duration
	session    time.Duration
	protocols  []protocol // in order of preference
	assignment []byte

	join func(joinResult)
	sync func(syncResult)
	// fresh is set until the member's first generation. Such a member can expire during its join,
	// since nothing else would reveal that its client is gone.
	fresh    bool
	deadline time.Time // of the next heartbeat; zero if none is expected
}

// waits reports whether a pending request exempts the member from heartbeats.
func (m *member) waits() bool { return !m.fresh && (m.join != nil || m.sync != nil) }

// offers reports whether the member has exactly these protocols and metadata.
func (m *member) offers(protocols []protocol) bool {
	return slices.EqualFunc(m.protocols, protocols, func(a, b protocol) bool {
		return a.name == b.name && string(a.metadata) == string(b.metadata)
	})
}

// metadata returns the member's metadata for a protocol, or nil.
func (m *member) metadata(name string) []byte {
	for _, p := range m.protocols {
		if p.name == name {
			return p.metadata
		}
	}
	return nil
}

// group is the state of one group. Its methods do not touch the Coordinator.
type group struct {
	id        string
	partition *partition
	state     State
	since     int64 // time of the last state change in ms; -1 if unknown

	groupOffsets
	classicGroup                // without members while consumer is set
	consumer     *consumerGroup // nil unless the group uses the consumer protocol; state is then Empty or Dead

	next time.Time // not later than the earliest deadline; zero if there is none
	heap int       // 1 + index in dueGroups; 0 if not scheduled
}

// classicGroup is what the classic protocol adds to a group.
type classicGroup struct {
	protocolType string  // empty if the group never had a member
	protocol     *string // chosen for this generation
	generation   int32
	leader       string // empty without members

	members   map[string]*member
	order     []*member            // in join order
	static    map[string]string    // instance id to member id
	pending   map[string]time.Time // issued member ids that have not joined yet, with their expiry
	supported map[string]int       // number of members that support each protocol
	awaiting  int                  // members with a join to answer

	subscribed      map[string]bool // topics of the generation
	subscribedKnown bool

	joinDeadline   time.Time     // when PreparingRebalance ends without the missing members
	initialDelay   bool          // the group was empty, so the join phase cannot end early
	delay          time.Duration // current period of the initial delay
	remaining      time.Duration // how far the initial delay may still be extended
	newMemberAdded bool          // during the current period

	pendingSync  map[string]bool // members that have not sent SyncGroup yet
	syncDeadline time.Time
}

func newGroup(p *partition, id string, now time.Time) *group {
	return &group{id: id, partition: p, since: now.UnixMilli(), classicGroup: newClassicGroup(),
		groupOffsets: groupOffsets{offsets: map[kafka.TopicPartition]offset{}, uncommitted: map[kafka.TopicPartition][]Token{}}}
}

func newClassicGroup() classicGroup {
	return classicGroup{members: map[string]*member{}, static: map[string]string{}, pending: map[string]time.Time{},
		supported: map[string]int{}, pendingSync: map[string]bool{}}
}

// summary is what both protocols can say about a group.
type summary struct {
	state              State
	generation         int32 // or the group's epoch
	members            int
	kind, protocolType string
}

func (g *group) summary() summary {
	if c := g.consumer; c != nil {
		return summary{consumerStates[c.State()], c.Epoch(), c.Size(), consumerType, consumerProtocol}
	}
	return summary{g.state, g.generation, len(g.members), classicType, g.protocolType}
}

// each calls f once per protocol name.
func each(protocols []protocol, f func(name string)) {
	for i, p := range protocols {
		if !slices.ContainsFunc(protocols[:i], func(q protocol) bool { return q.name == p.name }) {
			f(p.name)
		}
	}
}

func (g *group) count(m *member, by int) {
	each(m.protocols, func(name string) {
		if g.supported[name] += by; g.supported[name] == 0 {
			delete(g.supported, name)
		}
	})
}

// supports reports whether a member with these protocols is compatible with the group.
func (g *group) supports(protocolType string, protocols []protocol) bool {
	if g.state == Empty {
		return protocolType != "" && len(protocols) > 0
	}
	return protocolType == g.protocolType && slices.ContainsFunc(protocols, func(p protocol) bool {
		return g.supported[p.name] == len(g.members)
	})
}

// add adds a member, which becomes the leader if there is none.
func (g *group) add(m *member, protocolType string) {
	if len(g.members) == 0 {
		g.protocolType = protocolType
	}
	if g.leader == "" {
		g.leader = m.id
	}
	if m.instance != nil {
		g.static[*m.instance] = m.id
	}
	g.members[m.id] = m
	g.order = append(g.order, m)
	g.count(m, 1)
	if m.join != nil {
		g.awaiting++
	}
	delete(g.pending, m.id)
}

// remove removes a member or a pending member id. Its pending requests get UNKNOWN_MEMBER_ID.
func (g *group) remove(id string) {
	delete(g.pending, id)
	delete(g.pendingSync, id)
	m := g.members[id]
	if m == nil {
		return
	}
	g.answerJoin(m, joinError("", apierror.UnknownMemberID))
	g.answerSync(m, syncResult{code: apierror.UnknownMemberID})
	g.count(m, -1)
	delete(g.members, id)
	g.order = slices.DeleteFunc(g.order, func(o *member) bool { return o == m })
	if m.instance != nil && g.static[*m.instance] == id {
		delete(g.static, *m.instance)
	}
	if g.leader == id {
		g.leader = ""
		if len(g.order) > 0 {
			g.leader = g.order[0].id
		}
	}
}

// replace assigns a new id to a restarted static member and fences requests under the old id.
func (g *group) replace(m *member, id string) {
	old := m.id
	g.answerJoin(m, joinError(old, apierror.FencedInstanceID))
	g.answerSync(m, syncResult{code: apierror.FencedInstanceID})
	delete(g.members, old)
	m.id = id
	g.members[id] = m
	g.static[*m.instance] = id
	if g.leader == old {
		g.leader = id
	}
	if g.pendingSync[old] {
		delete(g.pendingSync, old)
		g.pendingSync[id] = true
	}
}

// update stores a member's protocols, timeouts and pending join.
func (g *group) update(m *member, protocols []protocol, rebalance, session time.Duration, join func(joinResult)) {
	g.count(m, -1)
	m.protocols, m.rebalance, m.session = protocols, rebalance, session
	g.count(m, 1)
	// An earlier join comes from an abandoned connection. It still needs a response, because responses
	// are sent in order.
	g.answerJoin(m, joinError(m.id, apierror.RebalanceInProgress))
	if m.join = join; join != nil {
		g.awaiting++
	}
}

// answerJoin answers the member's pending join, if any.
func (g *group) answerJoin(m *member, res joinResult) {
	if m.join != nil {
		join := m.join
		m.join = nil
		g.awaiting--
		join(res)
	}
}

// answerSync answers the member's pending sync and reports whether there was one.
func (g *group) answerSync(m *member, res syncResult) bool {
	if m.sync == nil {
		return false
	}
	sync := m.sync
	m.sync = nil
	sync(res)
	return true
}

// allJoined reports whether all members, including pending ones, have joined.
func (g *group) allJoined() bool { return g.awaiting == len(g.members) && len(g.pending) == 0 }

// electJoined ensures that the leader is a member that has joined. It returns false if none has.
func (g *group) electJoined() bool {
	if m := g.members[g.leader]; m == nil || m.join != nil {
		return m != nil
	}
	for _, m := range g.order {
		if m.join != nil {
			g.leader = m.id
			return true
		}
	}
	return false
}

// rebalanceTimeout returns the longest rebalance timeout of all members.
func (g *group) rebalanceTimeout() time.Duration {
	var d time.Duration
	for _, m := range g.order {
		d = max(d, m.rebalance)
	}
	return d
}

// selectProtocol returns the protocol with the most votes. Each member votes for its first protocol
// that all support; a tie goes to the one voted for first.
func (g *group) selectProtocol() string {
	votes := map[string]int{}
	var best string
	var names []string
	for _, m := range g.order {
		i := slices.IndexFunc(m.protocols, func(p protocol) bool { return g.supported[p.name] == len(g.members) })
		if i < 0 {
			continue
		}
		name := m.protocols[i].name
		if votes[name] == 0 {
			names = append(names, name)
		}
		votes[name]++
	}
	for _, name := range names {
		if votes[name] > votes[best] {
			best = name
		}
	}
	return best
}

// nextGeneration increments the generation and chooses its protocol.
func (g *group) nextGeneration() {
	g.generation++
	g.protocol = nil
	if len(g.members) > 0 {
		name := g.selectProtocol()
		g.protocol = &name
	}
	g.subscribe()
	clear(g.pendingSync)
}

// subscribe computes the subscribed topics, if the members' metadata can be parsed.
func (g *group) subscribe() {
	g.subscribed, g.subscribedKnown = map[string]bool{}, false
	if g.protocolType != consumerProtocol || len(g.members) > 0 && g.protocol == nil {
		return
	}
	for _, m := range g.order {
		topics, ok := subscription(m.metadata(*g.protocol))
		if !ok {
			return
		}
		for _, t := range topics {
			g.subscribed[t] = true
		}
	}
	g.subscribedKnown = true
}

// subscription parses the topics in a consumer's metadata. All versions share the prefix of v0.
func subscription(metadata []byte) (topics []string, ok bool) {
	b := kbin.Reader{Src: metadata}
	if b.Int16() < 0 {
		return nil, false
	}
	for n := b.ArrayLen(); n > 0; n-- {
		topics = append(topics, b.String())
		if !b.Ok() {
			return nil, false
		}
	}
	b.NullableBytes() // user data
	return topics, b.Ok()
}

// subscribes reports whether a member is known to subscribe to a topic.
func (g *group) subscribes(topic string) bool {
	return g.subscribed[topic] || g.consumer != nil && g.consumer.Subscribes(topic)
}

// mayConsume reports whether members may be reading a topic.
func (g *group) mayConsume(topic string) bool {
	if g.state == Empty {
		return g.consumer != nil && g.consumer.Subscribes(topic)
	}
	return !g.subscribedKnown || g.subscribed[topic]
}

// removeExpired removes expired offsets of unsubscribed topics and returns their partitions.
// An offset in an open transaction keeps the partition's committed offset from expiring, so that
// this coordinator agrees with one that loads its log. Kafka's two can disagree.
func (g *group) removeExpired(now time.Time, retention time.Duration) []kafka.TopicPartition {
	ofGroup := false // the time counts from when the group became empty
	switch {
	case g.protocolType == "": // the group only stores offsets, or uses the consumer protocol
	case g.state == Empty:
		ofGroup = g.since >= 0
	case g.protocolType == consumerProtocol && g.subscribedKnown && g.state == Stable:
	default:
		return nil
	}
	ms := now.UnixMilli()
	var gone []kafka.TopicPartition
	for tp, o := range g.offsets {
		since := o.committed
		if ofGroup {
			since = g.since
		}
		over := ms-since >= retention.Milliseconds()
		if o.expires != noExpiry { // set by the client, with OffsetCommit v2 to v4
			over = ms >= o.expires
		}
		if over && !g.unstable(tp) && !g.subscribes(tp.Topic) {
			gone = append(gone, tp)
		}
	}
	kafka.SortPartitions(gone)
	return g.removeOffsets(gone)
}
