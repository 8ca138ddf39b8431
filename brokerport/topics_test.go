package brokerport_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A request that has waited for a new session can read ZooKeeper before the broker has registered again.
func TestTopicIsCreatedBeforeTheBrokerHasRegisteredAgain(t *testing.T) {
	b := start(t, brokerOptions{id: 1})
	b.registered(t)
	b.lead(t)
	unregister := []zkpaths.Write{{Op: zkpaths.Delete, Path: zkpaths.BrokerPath(1), Version: zkpaths.AnyVersion}}
	if out, err := b.store.Write(t.Context(), zkpaths.Unfenced, unregister); err != nil || out[0].Code != zkpaths.OK {
		t.Fatal(out, err)
	}
	req := &kmsg.MetadataRequest{AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("new")}}}
	if code := kafka.ErrorCode(ask[*kmsg.MetadataResponse](t, dial(t, b), req, 12).Topics[0].ErrorCode); code != kafka.LeaderNotAvailable {
		t.Errorf("got %s, want LEADER_NOT_AVAILABLE", code)
	}
}
