package cli

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestConsumerProtocolGroupSurvivesARestart(t *testing.T) {
	t.Parallel()
	flags := "--topic orders:2:3 --set group.coordinator.rebalance.protocols=classic,consumer --set group.consumer.session.timeout.ms=600000 --data-dir " + t.TempDir()
	var before kmsg.Response
	for _, epoch := range []int32{0, 2} { // the member joins, and then goes on in the epoch that it was given
		f := startFixtureProcess(t, flags)
		client := f.client(t)
		beat, err := (&kmsg.ConsumerGroupHeartbeatRequest{Group: "billing", MemberID: "a", MemberEpoch: epoch, InstanceID: new("first"), RebalanceTimeoutMillis: 1000,
			SubscribedTopicNames: []string{"orders"}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{}}).RequestWith(t.Context(), client)
		if err != nil || beat.ErrorCode != 0 || beat.MemberEpoch != 2 || len(beat.Assignment.Topics[0].Partitions) != 2 {
			t.Fatalf("the heartbeat in epoch %d gets %+v, error %v", epoch, beat, err)
		}
		described, err := client.Request(t.Context(), &kmsg.ConsumerGroupDescribeRequest{Groups: []string{"billing"}})
		if err != nil || before != nil && !reflect.DeepEqual(described, before) {
			t.Errorf("the group was %+v, and is %+v; error %v", before, described, err)
		}
		before = described
		f.end(t)
	}
}
