package endpoint

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/access"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Authorizes reports whether the endpoint has an authorizer.
func (e *Endpoint) Authorizes() bool { return e.authorizer != nil }

// authorize returns a refusal, or nil and nil if what is left of r may be served.
func (e *Endpoint) authorize(ctx context.Context, r *wire.Request) (kmsg.Response, error) {
	if e.authorizer == nil {
		return nil, nil
	}
	return access.Check(e.authorizer, r, access.Node{
		AutoCreate: e.auto != nil,
		TopicNames: func(refs []events.TopicRef) ([]string, error) { return e.topicNames(ctx, refs) },
		Active: func() (bool, error) {
			c, err := e.describe(ctx, nil)
			return c.Controller == e.id, err
		}})
}

// topicNames returns the name of each topic, or "" if it does not exist.
func (e *Endpoint) topicNames(ctx context.Context, refs []events.TopicRef) ([]string, error) {
	c, err := e.describe(ctx, refs)
	if err != nil {
		return nil, err
	}
	if len(c.Topics) != len(refs) {
		return e.topicNamesOnStandby(ctx, refs)
	}
	names := make([]string, len(refs))
	for i, t := range c.Topics {
		if t.Error == kafka.NoError {
			names[i] = t.Name
		}
	}
	return names, nil
}

// topicNamesOnStandby asks a broker, since a standby knows no topics. It leaves ids unresolved.
// Without a relay nothing can create a topic, so all names count as existing.
func (e *Endpoint) topicNamesOnStandby(ctx context.Context, refs []events.TopicRef) ([]string, error) {
	names := make([]string, len(refs))
	req := &kmsg.MetadataRequest{Version: 4} // the first that can forbid creation
	for i, ref := range refs {
		if names[i] = ref.Name; ref.Name != "" {
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &ref.Name})
		}
	}
	if e.relay == nil || len(req.Topics) == 0 {
		return names, nil
	}
	answer, _ := e.pass(ctx, relayedRequest{req: req})
	resp, ok := answer.(*kmsg.MetadataResponse)
	if !ok {
		return nil, errNoBroker
	}
	exists := map[string]bool{}
	for _, t := range resp.Topics {
		exists[*t.Topic] = t.ErrorCode == 0
	}
	for i, name := range names {
		if !exists[name] {
			names[i] = ""
		}
	}
	return names, nil
}
