package brokerport_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A request that has waited for a new session can read ZooKeeper before the broker has registered again.
func TestTopicIsCreatedBeforeTheBrokerHasRegisteredAgain(t *testing.T) {
	for _, release := range []string{"2.6", "3.9"} {
		b := start(t, brokerOptions{id: 1, release: release})
		b.registered(t)
		b.lead(t)
		unregister := []zkpaths.Write{{Op: zkpaths.Delete, Path: zkpaths.BrokerPath(1), Version: zkpaths.AnyVersion}}
		if out, err := b.store.Write(t.Context(), zkpaths.Unfenced, unregister); err != nil || out[0].Code != zkpaths.OK {
			t.Fatal(out, err)
		}
		if code := autoCreate(t, b); code != kafka.LeaderNotAvailable {
			t.Errorf("%s: got %s, want LEADER_NOT_AVAILABLE", release, code)
		}
	}
}

// The cache of a broker that is cut off from the controller still lists the brokers that have died since.
func TestOnlyLaterReleasesCreateATopicOnADeadBroker(t *testing.T) {
	for release, want := range map[string]kafka.ErrorCode{
		"2.6": kafka.InvalidReplicationFactor,
		"2.7": kafka.InvalidReplicationFactor,
		"2.8": kafka.LeaderNotAvailable,
		"3.9": kafka.LeaderNotAvailable,
	} {
		b := start(t, brokerOptions{id: 1, release: release, settings: map[string]string{"default.replication.factor": "2"}})
		b.registered(t)
		dead := b.asBroker()
		dead.ID = 2
		b.control(t, &control.UpdateMetadataRequest{Header: control.Header{ControllerID: 1, ControllerEpoch: 1, BrokerEpoch: -1},
			Metadata: &control.Metadata{LiveBrokers: []kafka.Broker{b.asBroker(), dead}}})
		if got := autoCreate(t, b); got != want {
			t.Errorf("%s: got %s, want %s", release, got, want)
		}
	}
}

// autoCreate asks for a topic that does not exist.
func autoCreate(t *testing.T, b *broker) kafka.ErrorCode {
	t.Helper()
	req := &kmsg.MetadataRequest{AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("new")}}}
	return kafka.ErrorCode(ask[*kmsg.MetadataResponse](t, dial(t, b), req, 9).Topics[0].ErrorCode)
}
