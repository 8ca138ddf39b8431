package consumergroup

import "github.com/twmb/franz-go/pkg/kmsg"

// Authorized is a heartbeat whose sender may not see all topics. The coordinator takes it in place of the plain request.
type Authorized struct {
	*kmsg.ConsumerGroupHeartbeatRequest
	// MayDescribe selects the topics that a pattern may match. It is called on the broker's loop, and must not block.
	MayDescribe func(topic string) bool
}
