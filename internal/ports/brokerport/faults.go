package brokerport

import (
	"context"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/access"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/ports/requestfault"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// registerForFaults lets the faults of this process reach the broker.
func (p *Port) registerForFaults() {
	if p.faults == nil {
		return
	}
	var b requestfault.Broker
	if node, ok := p.node.(interface{ EndFetchWaits(topic string) }); ok {
		b.EndFetchWaits = node.EndFetchWaits
	}
	if p.coordinator != nil {
		b.CoordinateTransaction = p.coordinator.CoordinateTransaction
	}
	p.faults.Register(p.node.ID(), b)
}

// handleWithFaults is next for a request that a fault may hit, other than Fetch.
func (l *Listener) handleWithFaults(ctx context.Context, r *wire.Request, next handler) error {
	outcome, err := l.meetFaults(ctx, r)
	if err != nil {
		return err
	}
	for _, a := range outcome.Applied {
		switch {
		case a.Effect == requestfault.CarryOut:
			l.faults.FailAfterwards(r, a, l.topicName)
		case l.allowed(r) && l.bringAbout(ctx, r.Kafka, a.Effect):
			l.faults.Confirm(a, &outcome)
		default: // the request gets the answer that is true
			l.faults.Refund(a)
		}
	}
	if requestfault.Fail(r, outcome, l.topicName) {
		return nil
	}
	r.Faults = &outcome
	return next(l, ctx, r)
}

// allowed reports whether the ACLs let any part of r through. It leaves r as it is.
func (l *Listener) allowed(r *wire.Request) bool {
	if l.authorizer == nil {
		return true
	}
	trial := &wire.Request{Key: r.Key, Version: r.Version, ClientID: r.ClientID, Remote: r.Remote, Principal: r.Principal, Kafka: r.Kafka.ResponseKind().RequestKind()}
	if trial.Kafka.ReadFrom(r.Kafka.AppendTo(nil)) != nil {
		return false
	}
	refused, err := access.Check(l.authorizer, trial, l.accessNode())
	return refused == nil && err == nil
}

func (l *Listener) mayBeHit(r *wire.Request) bool {
	return l.faults.Any() && l.faults.Has(l.node.ID(), kmsg.Key(r.Key)) && l.fromClient(r)
}

// meetFaults delays a request that has just arrived, and returns what else the faults do to it.
func (l *Listener) meetFaults(ctx context.Context, r *wire.Request) (requestfault.Outcome, error) {
	if l.faults.Any() && r.Kafka != nil && l.fromClient(r) { // the controller's requests are decoded elsewhere
		l.faults.See(r.ClientID, r.Kafka)
	}
	if !l.mayBeHit(r) {
		return requestfault.Outcome{}, nil
	}
	// Waiting on the connection's goroutine hides a disconnect. So, as on a slow broker, the request
	// is still carried out after its client has given up. ctx ends if the broker does.
	r.Bill.Pause()
	defer r.Bill.Resume()
	return l.takeFaults(ctx, r, requestfault.Arrival{Broker: l.node.ID(), Request: r.Kafka, ClientID: r.ClientID, Parts: l.partsOf(r.Kafka)})
}

// meetLateFaults calls answer with what the faults that were set after mark do to a Fetch that has
// been waiting. It does not block.
func (l *Listener) meetLateFaults(ctx context.Context, r *wire.Request, rows []fetchedRow, mark requestfault.Mark, answer func(requestfault.Outcome)) {
	if ctx.Err() != nil || !l.mayBeHit(r) { // a consumer that has gone must not use a fault up
		answer(requestfault.Outcome{})
		return
	}
	err := l.background(ctx, r, func(ctx context.Context) error {
		outcome, err := l.takeFaults(ctx, r, requestfault.Arrival{Broker: l.node.ID(), Request: r.Kafka, ClientID: r.ClientID, Parts: slicesx.Map(rows, fetchedRow.part), After: mark})
		if err == nil {
			answer(outcome)
		}
		return err
	})
	if err != nil {
		r.Hangup()
	}
}

func (l *Listener) takeFaults(ctx context.Context, r *wire.Request, a requestfault.Arrival) (requestfault.Outcome, error) {
	l.faults.Wait(ctx, a)
	if ctx.Err() != nil {
		return requestfault.Outcome{}, errHangup
	}
	a.Leaders = knownLeaders{l.Port}
	outcome := l.faults.Take(a)
	if outcome.TooLate {
		l.faults.AwaitDeaths(ctx)
		return outcome, errHangup
	}
	if outcome.Kill {
		l.faults.Kill(ctx, a.Broker, !outcome.Lose)
	}
	if outcome.Lose {
		r.Amend(nil)
	}
	return outcome, nil
}

// fromClient reports whether r comes from a client, as opposed to a broker or the cluster itself.
func (l *Listener) fromClient(r *wire.Request) bool {
	if r.Forwarded || requestfault.IsBrokers(r.ClientID) {
		return false
	}
	switch req := r.Kafka.(type) {
	case *kmsg.FetchRequest:
		return fromConsumer(req)
	case *kmsg.AddPartitionsToTxnRequest:
		return req.Version < 4
	case *kmsg.CreateTopicsRequest: // Kafka's brokers create topics automatically, under their id
		id, err := strconv.ParseInt(r.ClientID, 10, 32)
		return err != nil || !l.node.Metadata().Alive(kafka.BrokerID(id))
	}
	return true
}

// partsOf returns the parts that a request is about, including those that it does not name.
func (l *Listener) partsOf(req kmsg.Request) (parts []requestfault.Part) {
	switch req := req.(type) {
	case *kmsg.FetchRequest:
		for _, key := range l.sessions.preview(req) {
			if key.topic == "" {
				key.topic = l.topicName(key.id)
			}
			parts = append(parts, requestfault.Part{Topic: key.topic, Partition: key.partition})
		}
		return parts
	case *kmsg.MetadataRequest:
		cache, topics := l.node.Metadata(), requestfault.Parts(req, l.topicName)
		if requestfault.WantsAllTopics(req) {
			for _, t := range cache.Topics() {
				topics = append(topics, requestfault.Part{Topic: t.Name, Partition: requestfault.NoPartition})
			}
		}
		for _, topic := range topics {
			t := cache.Topic(topic.Topic)
			if t == nil {
				parts = append(parts, topic)
				continue
			}
			for _, p := range t.Partitions {
				parts = append(parts, requestfault.Part{Topic: t.Name, Partition: p.Partition})
			}
		}
		return parts
	}
	return requestfault.Parts(req, l.topicName)
}

func (f fetchedRow) part() requestfault.Part {
	return requestfault.Part{Topic: f.topic, Partition: f.row.partition}
}

func (p *Port) topicName(id kafka.TopicID) string {
	if t := p.node.Metadata().TopicByID(id); t != nil {
		return t.Name
	}
	return ""
}
