package requestfault

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestDefaultOfApplied(t *testing.T) {
	for _, tc := range []struct {
		Request
		applied, warns bool
	}{
		{Request{API: "Produce", Error: "REQUEST_TIMED_OUT"}, true, false},
		{Request{API: "Produce", Error: "NOT_ENOUGH_REPLICAS_AFTER_APPEND"}, true, false},
		{Request{API: "OffsetCommit", Error: "REQUEST_TIMED_OUT"}, true, false},
		{Request{API: "CreateTopics", Error: "TOPIC_ALREADY_EXISTS"}, true, false},
		{Request{API: "Produce", Error: "REQUEST_TIMED_OUT", Applied: new(false)}, false, false},
		{Request{API: "Produce", Error: "REQUEST_TIMED_OUT", Overtake: true}, false, false},
		{Request{API: "Produce", Error: "NOT_ENOUGH_REPLICAS"}, false, false},
		{Request{API: "Fetch", Error: "REQUEST_TIMED_OUT"}, false, false},
		{Request{API: "Heartbeat", Error: "UNKNOWN_MEMBER_ID"}, false, true},
		{Request{API: "Heartbeat", Error: "REBALANCE_IN_PROGRESS"}, false, true},
		{Request{API: "Produce", Error: "INVALID_PRODUCER_EPOCH"}, false, true},
	} {
		tc.Op = OpFail
		set, err := new(Set).Apply(tc.Request, Cluster{Serves: func(kmsg.Key) bool { return true }})
		if err != nil || set.applied() != tc.applied || (set.Warning() != "") != tc.warns {
			t.Errorf("%s: applied is %t, the warning %q, the error %v", tc.Request, set.applied(), set.Warning(), err)
		}
	}
}
