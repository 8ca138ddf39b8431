package brokerport

import (
	"context"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/requestfault"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
)

// handleWithFaults is next for a request that a fault may hit.
func (l *Listener) handleWithFaults(ctx context.Context, r *wire.Request, next handler) error {
	if !l.faults.Has(l.node.ID(), kmsg.Key(r.Key)) || !l.fromClient(r) {
		return next(l, ctx, r)
	}
	arrival := requestfault.Arrival{Broker: l.node.ID(), Request: r.Kafka, Topics: l.topicsOf(r.Kafka)}
	// Waiting on the connection's goroutine hides a disconnect. So, as on a slow broker, the request
	// is still carried out after its client has given up. ctx ends if the broker does.
	r.Bill.Pause()
	l.faults.Wait(ctx, arrival)
	r.Bill.Resume()
	if ctx.Err() != nil {
		return errHangup
	}
	outcome := l.faults.Take(arrival)
	if outcome.Lose {
		r.Amend(nil)
	}
	if req, ok := r.Kafka.(*kmsg.FetchRequest); ok {
		l.fetchWithFaults(r, req, outcome) // it authorizes by itself
		return nil
	}
	if requestfault.Fail(r, outcome, l.topicName) {
		return nil
	}
	return next(l, ctx, r)
}

// fromClient reports whether r comes from a client, as opposed to a broker or the cluster itself.
func (l *Listener) fromClient(r *wire.Request) bool {
	if r.Forwarded || r.ClientID == requestfault.OwnClientID || brokerClientID.MatchString(r.ClientID) {
		return false
	}
	switch req := r.Kafka.(type) {
	case *kmsg.FetchRequest:
		return req.ReplicaID < 0 && req.ReplicaState.ID < 0
	case *kmsg.AddPartitionsToTxnRequest:
		return req.Version < 4
	case *kmsg.CreateTopicsRequest: // Kafka's brokers create topics automatically, under their id
		id, err := strconv.ParseInt(r.ClientID, 10, 32)
		return err != nil || !l.node.Metadata().Alive(kafka.BrokerID(id))
	}
	return true
}

// topicsOf returns the topics that a request is about, including those that it does not name.
func (l *Listener) topicsOf(req kmsg.Request) []string {
	var topics []string
	switch req := req.(type) {
	case *kmsg.FetchRequest:
		for _, key := range l.sessions.preview(req) {
			if key.topic == "" {
				key.topic = l.topicName(key.id)
			}
			topics = append(topics, key.topic)
		}
		return topics
	case *kmsg.MetadataRequest:
		if requestfault.WantsAllTopics(req) {
			for _, t := range l.node.Metadata().Topics() {
				topics = append(topics, t.Name)
			}
			return topics
		}
	}
	return requestfault.Topics(req, l.topicName)
}

func (p *Port) topicName(id kafka.TopicID) string {
	if t := p.node.Metadata().TopicByID(id); t != nil {
		return t.Name
	}
	return ""
}
