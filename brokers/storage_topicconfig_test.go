package brokers

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestNewTimestampKeysWinOverTheOldOne(t *testing.T) {
	const (
		before, after = "message.timestamp.before.max.ms", "message.timestamp.after.max.ms"
		old, unset    = "message.timestamp.difference.max.ms", "9223372036854775807"
	)
	type set = map[string]string
	for _, tc := range []struct {
		release       kafka.ProtocolVersion
		broker, topic set
		before, after int64
	}{
		{kafka.V3_9IV0, nil, set{before: "1", after: "9", old: "5"}, 1, 9},
		{kafka.V3_9IV0, nil, set{before: "1", after: unset, old: "5"}, 1, 5},
		{kafka.V3_9IV0, nil, set{before: "1", old: unset}, 1, 0},
		{kafka.V3_9IV0, nil, set{before: "9223372036854775806", old: "5"}, 0, 5},
		{kafka.V3_9IV0, set{before: "1"}, set{old: "5"}, 1, 5},
		{kafka.V3_9IV0, set{old: "5"}, set{before: unset, after: "9"}, 5, 9},
		// Kafka hands the broker's old key to topics under the new names.
		{kafka.V3_9IV0, set{old: "5"}, set{old: "9"}, 5, 5},
		{kafka.V2_8IV1, set{old: "5"}, set{old: "9"}, 9, 9},
		{kafka.V2_8IV1, set{old: "5"}, nil, 5, 5},
	} {
		c := DefaultTopicConfig().With(tc.broker).inherited(tc.release).With(tc.topic)
		if c.TimestampBefore.Milliseconds() != tc.before || c.TimestampAfter.Milliseconds() != tc.after {
			t.Errorf("%+v: before %v, after %v", tc, c.TimestampBefore, c.TimestampAfter)
		}
	}
}

func TestEmptyCleanupPolicyKeepsEverything(t *testing.T) {
	if c := DefaultTopicConfig().With(map[string]string{"cleanup.policy": ""}); c.Delete || c.Compact {
		t.Errorf("%+v", c)
	}
}
