package access

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/authorizer"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
)

func produce(c *check, req *kmsg.ProduceRequest) {
	switch {
	case !HasTransactionalBatch(req): // the id has no effect, and some clients send "" for null
	case req.TransactionID == nil:
		c.response = apierror.All(req, denials[kmsg.ACLResourceTypeTransactionalId])
	default:
		c.require(write, transactionalID(*req.TransactionID))
	}
	filter(c, &req.Topics, func(t *kmsg.ProduceRequestTopic) events.RowError { return c.need(write, topic(t.Topic)) })
	if req.Acks == 0 && c.response != nil {
		c.err = errUnanswered
	}
}

// HasTransactionalBatch looks at the first batch of each partition; a second one is invalid.
func HasTransactionalBatch(req *kmsg.ProduceRequest) bool {
	const magicAt, flagsAt, transactional = 16, 22, 0x10
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			if b := p.Records; len(b) > flagsAt && b[magicAt] >= 2 && b[flagsAt]&transactional != 0 {
				return true
			}
		}
	}
	return false
}

// Fetcher authorizes the partitions of one Fetch request, including those of its session.
// A nil Fetcher allows all.
type Fetcher struct {
	rights
	follower bool
	// The last decision, since partitions of one topic are adjacent.
	topic            string
	decided, allowed bool
}

// NewFetcher returns the Fetcher for a Fetch request, or nil if a is nil.
func NewFetcher(a *authorizer.Authorizer, r *wire.Request) *Fetcher {
	if a == nil {
		return nil
	}
	req := r.Kafka.(*kmsg.FetchRequest)
	replica := req.ReplicaID
	if req.Version >= 15 {
		replica = req.ReplicaState.ID
	}
	return &Fetcher{rights: rightsOf(a, kmsg.Fetch, r.Principal, r.Remote), follower: replica >= 0}
}

// Allows reports whether the client may fetch from a topic. name is "" for an unknown topic id,
// about which any consumer may be told.
func (f *Fetcher) Allows(name string) bool { return f == nil || f.decide(name) }

func (f *Fetcher) decide(name string) bool {
	switch {
	case f.decided && (f.follower || name == f.topic):
	case f.follower:
		f.allowed = f.need(clusterAction, cluster) == granted
	default:
		f.allowed = name == "" || f.need(read, topic(name)) == granted
	}
	f.topic, f.decided = name, true
	return f.allowed
}

// fetch is the rule for a node without fetch sessions.
func fetch(c *check, req *kmsg.FetchRequest) {
	if c.node.UsesFetcher {
		return
	}
	var ids []events.TopicRef
	for _, t := range req.Topics {
		if req.Version >= 13 {
			ids = append(ids, events.TopicRef{ID: t.TopicID})
		}
	}
	names, fetcher := c.topicNames(ids), NewFetcher(c.authorizer, c.r)
	filter(c, &req.Topics, func(t *kmsg.FetchRequestTopic) events.RowError {
		if fetcher.Allows(cmp.Or(t.Topic, names[events.TopicRef{ID: t.TopicID}])) {
			return granted
		}
		return denials[kmsg.ACLResourceTypeTopic]
	})
}

func offsetForLeaderEpoch(c *check, req *kmsg.OffsetForLeaderEpochRequest) {
	if !c.may(clusterAction, cluster) {
		filterTopics(c, describe, &req.Topics)
	}
}

func initProducerID(c *check, req *kmsg.InitProducerIDRequest) {
	if req.TransactionalID != nil {
		c.require(write, transactionalID(*req.TransactionalID))
	} else if !c.authorizer.AllowsAny(c.client, write, kmsg.ACLResourceTypeTopic) {
		c.require(idempotentWrite, cluster)
	}
}

// writeTxnMarkers admits brokers, and administrators who abort a hanging transaction.
func writeTxnMarkers(c *check) {
	if !c.may(alter, cluster) {
		c.require(clusterAction, cluster)
	}
}
