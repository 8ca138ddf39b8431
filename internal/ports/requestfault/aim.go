package requestfault

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// scope selects parts of a request. Its zero value selects all.
type scope struct {
	topic      string
	partitions []kafka.TopicPartition
	id         string // a group or a transactional id
}

func (s scope) has(p Part) bool {
	inTopic := s.topic == "" || s.topic == p.Topic
	inPartitions := s.partitions == nil || slices.Contains(s.partitions, kafka.TopicPartition{Topic: p.Topic, Partition: p.Partition})
	ofID := s.id == "" || !p.listed || s.id == p.id
	return inTopic && inPartitions && ofID
}

// topics returns the topics that s is limited to, or nil.
func (s scope) topics() (all []string) {
	if s.topic != "" {
		return []string{s.topic}
	}
	for _, tp := range s.partitions {
		all = append(all, tp.Topic)
	}
	return all
}

// splits reports whether s is about some of a request's parts, and not about the request as a whole.
func (s scope) splits(parts []Part) bool {
	return s.topic != "" || s.partitions != nil || s.id != "" && len(parts) > 0 && parts[0].listed
}

// parseScope checks what r is limited to, whatever its API.
func (r Request) parseScope() (s scope, err error) {
	s = scope{topic: r.Topic, id: cmp.Or(r.Group, r.TransactionalID)}
	switch {
	case r.Topic != "" && r.Partitions != nil:
		return s, errors.New("partitions name their topics; leave the topic out")
	case r.Partitions != nil && len(r.Partitions) == 0:
		return s, errors.New("the list of partitions is empty; name one, such as orders-0, or leave it out to act on all")
	case r.NewTopic && r.Partitions == nil && kafka.ValidTopicName(r.Topic) != "":
		return s, fmt.Errorf("a new topic needs a valid name: %s", kafka.ValidTopicName(r.Topic))
	case r.Topic != "" && kafka.ValidTopicName(r.Topic) != "":
		return s, fmt.Errorf("%q is not a topic's name; give one name, or leave it out to act on all topics", r.Topic)
	}
	for _, name := range r.Partitions {
		tp, err := kafka.ParseTopicPartition(name)
		if err != nil || kafka.ValidTopicName(tp.Topic) != "" {
			return s, fmt.Errorf("%q is not a partition; give its topic and number, such as orders-0", name)
		}
		s.partitions = append(s.partitions, tp)
	}
	return s, nil
}

// checkAim refuses the limits that the requests of f cannot meet.
func (f *fault) checkAim() error {
	for _, limit := range []struct {
		given      bool
		keys       []kmsg.Key
		some, that string
	}{
		{f.Topic != "", byTopic, "a topic", "the topic"},
		{f.Partitions != nil, byPartition, "a partition", "the partition"},
		{f.Group != "", byGroup, "a group", "the group"},
		{f.TransactionalID != "", byTransactionalID, "a transactional id", "the id"},
	} {
		if limit.given && !slices.Contains(limit.keys, f.key) {
			return fmt.Errorf("a fault on %s cannot be limited to %s; leave %s out", f.API, limit.some, limit.that)
		}
	}
	if f.key == kmsg.FindCoordinator && f.Group != "" && f.TransactionalID != "" {
		return errors.New("FindCoordinator asks for a group or for a transactional id; leave one out")
	}
	return nil
}

// isFor reports whether f is for a kind of request.
func (f *fault) isFor(key kmsg.Key) bool {
	if f.key == allKeys {
		return ClientsSend(key)
	}
	return f.key == key
}

// ClientsSend reports whether clients send a kind of request, and not only brokers and controllers.
func ClientsSend(key kmsg.Key) bool {
	return !slices.Contains(control, key) && !slices.Contains(betweenBrokers, key)
}

// matches reports whether f selects a request, or one of its parts.
func (f *fault) matches(a Arrival) bool {
	otherClient := f.ClientID != "" && f.ClientID != a.ClientID
	if f.id <= a.After || !f.isFor(kmsg.Key(a.Request.Key())) || !f.ActsOn(a.Broker) || otherClient {
		return false
	}
	if f.scope.id != "" {
		groups, transactional := idsOf(a.Request)
		otherGroup := f.Group != "" && !slices.Contains(groups, f.Group)
		otherTransactionalID := f.TransactionalID != "" && !slices.Contains(transactional, f.TransactionalID)
		if otherGroup || otherTransactionalID {
			return false
		}
	}
	return !f.scope.splits(a.Parts) || slices.ContainsFunc(a.Parts, f.scope.has)
}

// clears reports whether f, which has OpClear, selects a fault: that must have been set with all the values of f.
func (f *fault) clears(other *fault) bool {
	same := func(given, set string) bool { return given == "" || given == set }
	onBroker := f.Broker == nil || other.Broker != nil && *other.Broker == *f.Broker
	onTopic := f.Topic == "" || slices.Contains(other.scope.topics(), f.Topic)
	onPartitions := f.Partitions == nil || slices.ContainsFunc(f.scope.partitions, func(tp kafka.TopicPartition) bool { return slices.Contains(other.scope.partitions, tp) })
	return onBroker && onTopic && onPartitions && same(f.API, other.API) && same(f.Name, other.Name) &&
		same(f.Group, other.Group) && same(f.TransactionalID, other.TransactionalID) && same(f.ClientID, other.ClientID)
}

// owner is a name that selects requests, unless it is empty.
type owner struct{ kind, name string }

func (r Request) owners() []owner {
	return []owner{{"client", r.ClientID}, {"group", r.Group}, {"transactional id", r.TransactionalID}}
}

// aimText returns the words that follow "requests", such as ` of group "billing" for orders-0`.
func (r Request) aimText() string {
	var owners []string
	for _, owner := range r.owners() {
		if owner.name != "" {
			owners = append(owners, fmt.Sprintf("%s %q", owner.kind, owner.name))
		}
	}
	var text strings.Builder
	if owners != nil {
		text.WriteString(" of " + humanize.Series(owners))
	}
	if about := cmp.Or(r.Topic, strings.Join(r.Partitions, ",")); about != "" {
		text.WriteString(" for " + about)
	}
	return text.String()
}
