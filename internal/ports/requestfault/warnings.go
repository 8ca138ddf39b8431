package requestfault

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
)

// Limits of each list of names in a warning.
const (
	maxSeen       = 10
	maxSeenLength = 100
)

// names lists the first names of one kind that requests have carried.
type names struct {
	first []string // cut to one byte more than maxSeenLength, so that a cut shows
	more  bool
}

func cut(name string) string { return name[:min(len(name), maxSeenLength+1)] }

func (n *names) mayHave(name string) bool { return n.more || slices.Contains(n.first, cut(name)) }

func (n *names) add(name string) {
	if len(n.first) == maxSeen {
		n.more = true
		return
	}
	n.first = append(n.first, strings.Clone(cut(name)))
}

// describe returns words such as `the groups "a" and "b"`.
func (n *names) describe(kind string) string {
	quoted := slicesx.Map(n.first, func(name string) string {
		if len(name) > maxSeenLength {
			return strconv.Quote(name[:maxSeenLength]) + "..."
		}
		return strconv.Quote(name)
	})
	if n.more {
		quoted = append(quoted, "others")
	}
	switch len(quoted) {
	case 0:
		return "no " + kind
	case 1:
		return "the " + kind + " " + quoted[0]
	}
	return "the " + kind + "s " + humanize.Series(quoted)
}

// seen has the kinds and senders of the requests that arrived while a fault was in force and had hit nothing.
type seen struct {
	keys                              []kmsg.Key
	clients, groups, transactionalIDs names
	byProtocol                        [2]names // the groups again, by the protocol of their members
}

// The group protocols.
const (
	classicProtocol = iota
	consumerProtocol
)

// protocolOf has the requests that belong to one group protocol.
var protocolOf = map[kmsg.Key]int{kmsg.JoinGroup: classicProtocol, kmsg.SyncGroup: classicProtocol, kmsg.Heartbeat: classicProtocol,
	kmsg.LeaveGroup: classicProtocol, kmsg.ConsumerGroupHeartbeat: consumerProtocol}

// See notes who has sent a client's request, for the warnings of the faults in force.
func (s *Set) See(clientID string, req kmsg.Request) {
	key := kmsg.Key(req.Key())
	if !ClientsSend(key) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.ContainsFunc(s.faults, (*fault).missed) {
		return
	}
	s.noteKey(key)
	s.note(clientID, func(f *fault) *names { return &f.seen.clients })
	produce, isProduce := req.(*kmsg.ProduceRequest)
	if isProduce && produce.TransactionID == nil { // spares the most frequent request the reflection of idsOf
		return
	}
	if !slices.Contains(byGroup, key) && !slices.Contains(byTransactionalID, key) {
		return
	}
	groups, transactional := idsOf(req)
	for _, group := range groups {
		if group != "" { // the field may be unused in this version
			s.note(group, func(f *fault) *names { return &f.seen.groups })
		}
		if protocol, ok := protocolOf[key]; ok {
			s.note(group, func(f *fault) *names { return &f.seen.byProtocol[protocol] })
		}
	}
	for _, id := range transactional {
		s.note(id, func(f *fault) *names { return &f.seen.transactionalIDs })
	}
}

// note adds a name to one list of each fault in force that has hit nothing. A fault has seen all that
// the newer ones have, so a known name costs the same however many faults are set.
func (s *Set) note(name string, list func(*fault) *names) {
	for _, f := range slices.Backward(s.faults) {
		if !f.missed() {
			continue
		}
		if list(f).mayHave(name) {
			return
		}
		list(f).add(name)
	}
}

// noteKey is like note, for the kind of a request. There are few kinds, so it keeps all.
func (s *Set) noteKey(key kmsg.Key) {
	for _, f := range slices.Backward(s.faults) {
		if !f.missed() {
			continue
		}
		if slices.Contains(f.seen.keys, key) {
			return
		}
		f.seen.keys = append(f.seen.keys, key)
	}
}

func (f *fault) missed() bool { return f.hits == 0 }

// Warning says that a fault has hit nothing. Its JSON form is part of the admin port's timeline.
type Warning struct {
	ID      Mark   `json:"id"` // of the fault
	Message string `json:"message"`
	// Failure is the text with which a test fails if none of its other faults has hit anything either.
	// It is empty if the miss may be chance.
	Failure string `json:"failure,omitempty"`
}

// Warnings returns one for each fault that has hit nothing, even if it has been cleared, oldest first.
// It is never nil.
func (s *Set) Warnings() []Warning {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := []Warning{}
	for _, f := range s.watched {
		if !f.missed() || f.expectedToMiss() {
			continue
		}
		w := Warning{ID: f.id, Message: f.warning()}
		if !f.mayMissByChance() {
			w.Failure = f.failure()
		}
		all = append(all, w)
	}
	return all
}

// watch keeps a new fault for Warnings. The history would not do: a test needs its warnings even if it
// has made the cluster forget its faults.
func (s *Set) watch(f *fault) {
	if len(s.watched) == 2*maxFaults {
		s.watched = slices.DeleteFunc(s.watched, func(old *fault) bool { return !old.missed() })
	}
	if len(s.watched) == 2*maxFaults {
		s.watched = slices.Delete(s.watched, 0, 1)
	}
	s.watched = append(s.watched, f)
}

// expectedToMiss reports whether a test has learned that f has no hits, and could conclude something
// from that. It cannot if f is aimed at a name that no request had, which may be misspelled.
func (f *fault) expectedToMiss() bool {
	met := func(aim string, n *names) bool { return aim == "" || n.mayHave(aim) }
	return f.counted && met(f.ClientID, &f.seen.clients) && met(f.Group, &f.seen.groups) && met(f.TransactionalID, &f.seen.transactionalIDs)
}

// mayMissByChance reports whether a hit depends on what a test rarely controls: which broker or partition
// a client chooses, or how many requests it needs.
func (f *fault) mayMissByChance() bool {
	return f.Broker != nil || f.Partitions != nil || f.original.Skip > 0
}

func (f *fault) failure() string {
	text := f.warning()
	if len(f.seen.keys) > 0 {
		apis := slicesx.Map(f.seen.keys, APIName)
		slices.Sort(apis)
		text += ". The requests that came were " + humanize.Series(apis)
	}
	return text + ". If you expect no hit, ask for the fault's hits in the test"
}

func (f *fault) warning() string {
	if IsBrokers(f.ClientID) {
		return fmt.Sprintf("a fault hit nothing: %s. That client id has the form of a broker's, and no fault hits brokers' requests; "+
			"give the client another client.id", f.tally().Fault)
	}
	if f.refunded {
		return fmt.Sprintf("a fault hit nothing: %s. That effect was impossible for the requests that matched, so they got their true answers; "+
			"to send the error anyway, set applied to false", f.tally().Fault)
	}
	senders := []string{f.seen.clients.describe("client"), f.seen.groups.describe("group")}
	if f.TransactionalID != "" {
		senders = append(senders, f.seen.transactionalIDs.describe("transactional id"))
	}
	saw := strings.Join(senders, "; ")
	if len(f.seen.clients.first) == 0 {
		saw = "no request of any client"
	}
	return fmt.Sprintf("a fault hit nothing: %s. While it was set, the brokers saw %s%s", f.tally().Fault, saw, f.otherProtocol())
}

// otherProtocol returns a sentence if f is on a request of one group protocol, and its groups have used the other.
func (f *fault) otherProtocol() string {
	protocol, ok := protocolOf[f.key]
	if !ok {
		return ""
	}
	other, name, instead := f.seen.byProtocol[consumerProtocol], "consumer", "ConsumerGroupHeartbeat"
	if protocol == consumerProtocol {
		other, name, instead = f.seen.byProtocol[classicProtocol], "classic", "JoinGroup, SyncGroup or Heartbeat"
	}
	if len(other.first) == 0 || f.Group != "" && !slices.Contains(other.first, cut(f.Group)) {
		return ""
	}
	return fmt.Sprintf(". The members of %s use group.protocol=%s and send no %s; set the fault on %s", other.describe("group"), name, f.API, instead)
}
