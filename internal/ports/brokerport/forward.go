package brokerport

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Quorum is a migrating broker's connection to the KRaft controllers
// (docs/kraft.md#emulated-brokers).
type Quorum interface {
	// Ask sends a request to the leader, at the highest common version between lo and hi.
	Ask(ctx context.Context, req kmsg.Request, lo, hi int16) (kmsg.Response, error)
	// Epoch returns the broker epoch that the quorum assigned, or kafka.NoBrokerEpoch.
	Epoch() int64
}

const (
	forwardTimeout    = time.Minute // as in Kafka
	forwardRetry      = 100 * time.Millisecond
	autoCreateTimeout = 5 * time.Second
)

var errRolledBack = errors.New("the KRaft controller is no longer in charge")

// underKRaft reports whether changes must go to a KRaft controller.
func (p *Port) underKRaft() bool { return p.quorum != nil && p.node.Metadata().KRaft() }

// forwarding returns a handler that forwards to the KRaft controller while that is in charge, and
// calls local otherwise.
func forwarding(local handler) handler {
	return func(l *Listener, ctx context.Context, r *wire.Request) error {
		if !l.underKRaft() {
			return local(l, ctx, r)
		}
		return l.background(ctx, r, func(forwarding context.Context) error {
			resp, err := l.forwardRequest(forwarding, r)
			if errors.Is(err, errRolledBack) {
				return local(l, ctx, r)
			}
			if err == nil {
				r.Reply(resp)
			}
			return err
		})
	}
}

func (p *Port) forwardRequest(ctx context.Context, r *wire.Request) (kmsg.Response, error) {
	switch req := r.Kafka.(type) {
	case *kmsg.IncrementalAlterConfigsRequest:
		return p.forwardIncrementalAlterConfigs(ctx, r, req)
	case *kmsg.AlterConfigsRequest:
		return p.forwardAlterConfigs(ctx, r, req)
	}
	return p.forward(ctx, r, r.Kafka)
}

// forward sends req on behalf of r's client. It retries while the quorum has no leader.
func (p *Port) forward(ctx context.Context, r *wire.Request, req kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	envelope := wire.EnvelopeAs(r.Principal, req, r.ClientID, r.Remote)
	for p.underKRaft() {
		resp, err := p.quorum.Ask(ctx, envelope, 0, 0)
		if err == nil {
			return wire.OpenEnvelope(resp.(*kmsg.EnvelopeResponse), req)
		}
		if ctxtime.Sleep(ctx, forwardRetry) != nil {
			return nil, fmt.Errorf("forward %s: %w", kmsg.NameForKey(req.Key()), err)
		}
	}
	return nil, errRolledBack
}

// askQuorumAs sends req once, with the rights of client or, if that is nil, of this broker.
func (p *Port) askQuorumAs(ctx context.Context, client *wire.Request, req kmsg.Request) (kmsg.Response, error) {
	if client == nil {
		if p.authorizer != nil {
			return p.quorum.Ask(ctx, req, req.GetVersion(), req.GetVersion())
		}
		client = &wire.Request{} // the answer to an Envelope also reveals a change of leader
	}
	resp, err := p.quorum.Ask(ctx, wire.EnvelopeAs(client.Principal, req, client.ClientID, client.Remote), 0, 0)
	if err != nil {
		return nil, err
	}
	return wire.OpenEnvelope(resp.(*kmsg.EnvelopeResponse), req)
}

// createInKRaft asks the KRaft controller for a topic that a client needs. Failures are only
// logged, since the client asks again.
func (p *Port) createInKRaft(ctx context.Context, t events.NewTopic, client *wire.Request) bool {
	bounded, cancel := context.WithTimeout(ctx, autoCreateTimeout)
	defer cancel()
	topic := kmsg.CreateTopicsRequestTopic{Topic: t.Name, NumPartitions: t.Partitions, ReplicationFactor: t.ReplicationFactor}
	for _, name := range slices.Sorted(maps.Keys(t.Configs)) {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: new(t.Configs[name])})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version, req.Topics = 7, []kmsg.CreateTopicsRequestTopic{topic}
	resp, err := p.askQuorumAs(bounded, client, req)
	if created, ok := resp.(*kmsg.CreateTopicsResponse); ok && len(created.Topics) == 1 && created.Topics[0].ErrorCode != 0 {
		err = kafka.ErrorCode(created.Topics[0].ErrorCode)
	}
	switch {
	case err == nil:
		p.log.WithFields(logrus.Fields{"topic": t.Name, "partitions": t.Partitions, "replication_factor": t.ReplicationFactor}).Info("topic created for a client")
	case ctx.Err() == nil && !errors.Is(err, kafka.TopicAlreadyExists):
		p.log.WithFields(logrus.Fields{"topic": t.Name, "error": err}).Warn("a topic that a client asked for was not created")
	}
	return err == nil
}
