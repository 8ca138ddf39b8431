package requestfault

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/groups"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Effect is what a fault with Applied does before its error is sent.
type Effect int

// The effects.
const (
	NoEffect Effect = iota
	CarryOut        // the request itself
	Evict
	Rebalance
	Fence
)

// state is what an error reports about the cluster when it answers one of keys.
type state struct {
	keys   []kmsg.Key
	codes  []kafka.ErrorCode
	effect Effect
	text   string
}

var states = []state{
	{[]kmsg.Key{kmsg.Produce}, []kafka.ErrorCode{kafka.RequestTimedOut, kafka.NotEnoughReplicasAfterAppend}, CarryOut, "the records are appended"},
	{[]kmsg.Key{kmsg.CreateTopics}, []kafka.ErrorCode{kafka.RequestTimedOut, kafka.TopicAlreadyExists}, CarryOut, "the topic is created"},
	{[]kmsg.Key{kmsg.DeleteTopics}, []kafka.ErrorCode{kafka.RequestTimedOut, kafka.UnknownTopicOrPartition}, CarryOut, "the topic is deleted"},
	{[]kmsg.Key{kmsg.CreatePartitions}, []kafka.ErrorCode{kafka.RequestTimedOut}, CarryOut, "the partitions are created"},
	{[]kmsg.Key{kmsg.DeleteRecords}, []kafka.ErrorCode{kafka.RequestTimedOut}, CarryOut, "the records are deleted"},
	{[]kmsg.Key{kmsg.OffsetCommit, kmsg.TxnOffsetCommit}, []kafka.ErrorCode{kafka.RequestTimedOut}, CarryOut, "the offsets are stored"},
	{[]kmsg.Key{kmsg.Heartbeat, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.ConsumerGroupHeartbeat, kmsg.OffsetCommit, kmsg.TxnOffsetCommit},
		[]kafka.ErrorCode{apierror.UnknownMemberID}, Evict, "the member is removed from its group"},
	{[]kmsg.Key{kmsg.Heartbeat, kmsg.SyncGroup, kmsg.OffsetCommit}, []kafka.ErrorCode{apierror.RebalanceInProgress}, Rebalance, "a rebalance begins"},
	{[]kmsg.Key{kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.EndTxn, kmsg.Produce, kmsg.TxnOffsetCommit},
		[]kafka.ErrorCode{apierror.ProducerFenced, kafka.InvalidProducerEpoch}, Fence, "the producer is fenced"},
}

// state returns what the error of f reports, or the zero state.
func (f *fault) state() state {
	for _, s := range states {
		if slices.Contains(s.keys, f.key) && slices.Contains(s.codes, f.code) {
			return s
		}
	}
	return state{}
}

func (r Request) applied() bool { return r.Applied != nil && *r.Applied }

func (f *fault) effect() Effect {
	if !f.applied() {
		return NoEffect
	}
	return f.state().effect
}

// defaultApplied sets Applied if the user has left it out, and the error says that the request was carried out.
// The other effects are often impossible, and the fault would then send no error at all.
func (f *fault) defaultApplied() {
	if f.Applied == nil && f.state().effect == CarryOut {
		f.Applied = new(!f.Overtake)
	}
}

// checkApplied refuses Applied with an error that reports no state.
func (f *fault) checkApplied() error {
	if !f.applied() || f.effect() != NoEffect {
		return nil
	}
	var names []string
	for _, s := range states {
		if slices.Contains(s.keys, f.key) {
			for _, code := range s.codes {
				names = append(names, code.String())
			}
		}
	}
	remedy := "leave it out"
	if len(names) > 0 {
		remedy += ", or give one of " + strings.Join(names, ", ")
	}
	return fmt.Errorf("applied has no meaning for %s in answer to %s, since there is no state to bring about; %s", f.Error, f.API, remedy)
}

// Warning returns a sentence if the error of r reports a state that is not brought about by default,
// and r leaves Applied out. Otherwise it returns "".
func (r Request) Warning() string {
	f, err := r.parse()
	if err != nil || f.Applied != nil || f.state().effect == NoEffect {
		return ""
	}
	return fmt.Sprintf("this fault only sends %s, but when Kafka sends that to %s, %s; set applied to bring that about",
		f.Error, f.API, f.state().text)
}

// Producer is a transactional producer as it names itself in a request.
type Producer struct {
	TransactionalID string
	ID              int64
	Epoch           int16
}

// ProducerOf returns the transactional producer that has sent req, if any.
func ProducerOf(req kmsg.Request) (p Producer, ok bool) {
	switch req := req.(type) {
	case *kmsg.InitProducerIDRequest:
		if req.TransactionalID != nil && req.Version >= 3 {
			p = Producer{*req.TransactionalID, req.ProducerID, req.ProducerEpoch}
		}
	case *kmsg.AddPartitionsToTxnRequest:
		p = Producer{req.TransactionalID, req.ProducerID, req.ProducerEpoch}
	case *kmsg.AddOffsetsToTxnRequest:
		p = Producer{req.TransactionalID, req.ProducerID, req.ProducerEpoch}
	case *kmsg.EndTxnRequest:
		p = Producer{req.TransactionalID, req.ProducerID, req.ProducerEpoch}
	case *kmsg.TxnOffsetCommitRequest:
		p = Producer{req.TransactionalID, req.ProducerID, req.ProducerEpoch}
	case *kmsg.ProduceRequest:
		if batches := numberedBatches(req); req.TransactionID != nil && len(batches) > 0 {
			p = Producer{*req.TransactionID, batches[0].producer, batches[0].epoch}
		}
	}
	return p, p.TransactionalID != "" && p.ID >= 0
}

// GroupFault returns the request that does e, which is Evict or Rebalance, to the member that has sent req.
func GroupFault(req kmsg.Request, e Effect) *groups.FaultRequest {
	field := reflect.ValueOf(req).Elem().FieldByName // all requests of members have these
	return &groups.FaultRequest{Evict: e == Evict, HeartbeatRequest: kmsg.HeartbeatRequest{
		Group: field("Group").String(), MemberID: field("MemberID").String(), InstanceID: field("InstanceID").Interface().(*string)}}
}

// Applied is one use of a fault with Applied. The caller passes it to [Set.FailAfterwards] for
// CarryOut. For other effects it calls [Set.Confirm] if it has brought them about, or else [Set.Refund].
type Applied struct {
	Effect Effect
	code   kafka.ErrorCode
	rules  rules // its own is the last
	whole  bool  // the request has no parts
	broker kafka.BrokerID
	clears int // of the Set at that time
}

func (a Applied) fault() *fault { return a.rules[len(a.rules)-1].fault }

// decides reports whether p is in the fault's scope, and in that of no older fault.
func (a Applied) decides(p Part) bool { return a.rules.indexOf(p) == len(a.rules)-1 }

// FailAfterwards lets r be served, and then puts the error of a on the rows that have succeeded. If
// no row then has that error, the fault is refunded. A Produce with acks=0 has no rows to tell by, so it always counts.
func (s *Set) FailAfterwards(r *wire.Request, a Applied, name Namer) {
	if expectsNoAnswer(r.Kafka) {
		r.Amend(nil) // closes the connection
		s.confirm(a)
		return
	}
	r.Amend(func(resp kmsg.Response) {
		failed := false
		fail := func(row reflect.Value, p Part) {
			code := row.FieldByName("ErrorCode")
			hasOtherError := !code.IsZero() && code.Int() != int64(a.code)
			if !hasOtherError && a.decides(p) {
				code.SetInt(int64(a.code))
				failed = true
			}
		}
		for _, topic := range reflect.ValueOf(resp).Elem().FieldByName("Topics").Seq2() {
			topicName, partitions := topicOf(topic, name), partitionsOf(topic)
			if !partitions.IsValid() {
				fail(topic, Part{Topic: topicName, Partition: NoPartition})
				continue
			}
			for _, partition := range partitions.Seq2() {
				fail(partition, Part{Topic: topicName, Partition: numberOf(partition)})
			}
		}
		if failed {
			s.confirm(a)
		} else {
			s.Refund(a)
		}
	})
}

// Confirm adds the error of a to o: for its parts, or for the whole request if that has none.
func (s *Set) Confirm(a Applied, o *Outcome) {
	if a.whole {
		o.Whole = a.code
	}
	o.rules[len(a.rules)-1].sent = a.code
	s.confirm(a)
}

func (s *Set) confirm(a Applied) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.noteHit(a.fault(), a.broker, a.fault().API)
}

// Refund undoes the counting of a request against a fault, unless faults have been cleared since.
func (s *Set) Refund(a Applied) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := a.fault()
	f.refunded = true
	at := slices.IndexFunc(s.faults, func(other *fault) bool { return other.id >= f.id })
	if at < 0 {
		at = len(s.faults)
	}
	switch listed := at < len(s.faults) && s.faults[at] == f; {
	case f.Times == nil:
	case listed:
		*f.Times++
	case s.clears == a.clears:
		*f.Times++
		s.faults = slices.Insert(s.faults, at, f)
		s.any.Store(true)
	default:
		f.cleared = true
		s.wake()
	}
}
