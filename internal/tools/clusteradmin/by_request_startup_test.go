package clusteradmin

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// topicless lists no topic, and answers a named one with an error.
type topicless struct {
	code  kafka.ErrorCode
	lists int
}

func (b *topicless) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp := &kmsg.MetadataResponse{Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1}}}
	for _, t := range req.(*kmsg.MetadataRequest).Topics {
		resp.Topics = append(resp.Topics, kmsg.MetadataResponseTopic{Topic: t.Topic, ErrorCode: int16(b.code)})
	}
	if resp.Topics == nil {
		b.lists++
	}
	return resp, nil
}

func TestNoWaitForTopicsThatCannotBeSeen(t *testing.T) {
	for name, tc := range map[string]struct {
		sizes map[kafka.BrokerID]int64
		code  kafka.ErrorCode
	}{
		"DescribeLogDirs is refused": {nil, kafka.UnknownTopicOrPartition},
		"ACLs hide the topics":       {map[kafka.BrokerID]int64{1: 0}, kafka.TopicAuthorizationFailed},
	} {
		var notes strings.Builder
		a, broker := (&fakeKafka{live: idList{1}, sizes: tc.sizes}).start(t), &topicless{code: tc.code}
		a.informant, a.Startup = broker, &StartupWait{Notes: &notes}
		if _, err := a.ListTopics(t.Context()); err != nil || broker.lists != 1 || notes.Len() > 0 {
			t.Errorf("%s: %v after %d requests, and %q", name, err, broker.lists, &notes)
		}
	}
}

func TestStrayLogsDelayOnlyOnce(t *testing.T) {
	var notes strings.Builder
	a := (&fakeKafka{live: idList{1}, sizes: map[kafka.BrokerID]int64{1: 0}}).start(t)
	a.informant, a.Startup, a.Timeout = &topicless{code: kafka.UnknownTopicOrPartition}, &StartupWait{Notes: &notes}, 4*time.Second
	for range 2 {
		if _, err := a.ListTopics(t.Context()); err != nil || strings.Count(notes.String(), "warning") != 1 {
			t.Errorf("%v, and %q", err, &notes)
		}
	}
}

func TestMissingNamesListAllTopicsOnce(t *testing.T) {
	a, broker := (&fakeKafka{live: idList{1}}).start(t), &topicless{code: kafka.UnknownTopicOrPartition}
	a.informant, a.Startup = broker, &StartupWait{Notes: t.Output()}
	for _, name := range []string{"a", "b", "c"} {
		if topics, err := a.DescribeTopics(t.Context(), []string{name}, false); err != nil || len(topics) > 0 || broker.lists != 1 {
			t.Errorf("%s: %v and %v after %d requests for all topics", name, topics, err, broker.lists)
		}
	}
}
