package requestfault

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// From the hit of OpKill until Died, a broker is dying. It serves no client, no other fault hits there, and the calls
// of a test wait, because its client may have the answer before the broker is dead.

// Leaders is what a broker knows of the partitions' leaders.
type Leaders interface {
	// Leads reports whether the broker leads a partition.
	Leads(kafka.TopicPartition) bool
	// Coordinates reports whether it leads the partition of an internal topic that has a group or a transactional id.
	Coordinates(topic, key string) bool
}

// These are the requests that only the leader of their partitions, or the coordinator of their group or their
// transactional id carries out.
var (
	toLeader           = []kmsg.Key{kmsg.Produce, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch, kmsg.DeleteRecords}
	toGroupCoordinator = []kmsg.Key{kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup, kmsg.ConsumerGroupHeartbeat,
		kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.OffsetFetch, kmsg.OffsetDelete, kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe,
		kmsg.DeleteGroups}
	toTransactionCoordinator = []kmsg.Key{kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.EndTxn,
		kmsg.DescribeTransactions}
)

// misdirected reports whether the broker is going to send the client elsewhere with what f aims at. A client with
// old metadata would otherwise kill the wrong broker.
func (f *fault) misdirected(a Arrival) bool {
	key := kmsg.Key(a.Request.Key())
	if needsLeader(a.Request) {
		return !slices.ContainsFunc(a.Parts, func(p Part) bool {
			return f.scope.has(p) && a.Leaders.Leads(kafka.TopicPartition{Topic: p.Topic, Partition: p.Partition})
		})
	}
	groups, transactional := idsOf(a.Request)
	switch {
	case slices.Contains(toGroupCoordinator, key) && len(groups) > 0:
		return !a.Leaders.Coordinates(kafka.OffsetsTopic, groups[0])
	case slices.Contains(toTransactionCoordinator, key) && len(transactional) > 0:
		return !a.Leaders.Coordinates(kafka.TransactionTopic, transactional[0])
	}
	return false
}

func needsLeader(req kmsg.Request) bool {
	if fetch, ok := req.(*kmsg.FetchRequest); ok {
		return fetch.Rack == "" // a consumer with a rack may have been sent to a follower
	}
	return slices.Contains(toLeader, kmsg.Key(req.Key()))
}

// answeredBeforeDeath reports whether a broker answers the request at which it dies. Only a Produce with acks=1 shows
// what that answer is worth. With acks=all, the answer would have to wait for the followers.
func answeredBeforeDeath(req kmsg.Request) bool {
	produce, ok := req.(*kmsg.ProduceRequest)
	return ok && produce.Acks == 1
}

func (s *Set) isDying(broker kafka.BrokerID) bool { return slices.Contains(s.dying, broker) }

// Died ends the dying of a broker.
func (s *Set) Died(broker kafka.BrokerID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dying = slices.DeleteFunc(s.dying, func(id kafka.BrokerID) bool { return id == broker })
	s.noteAny()
	s.wake()
}

// AwaitDeaths waits until no broker is dying, or ctx ends.
func (s *Set) AwaitDeaths(ctx context.Context) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.dying) > 0 && ctx.Err() == nil {
		s.awaitChange(ctx)
	}
}
