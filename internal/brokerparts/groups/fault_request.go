package groups

import "github.com/twmb/franz-go/pkg/kmsg"

// FaultRequest makes the coordinator rebalance the group of the member that the heartbeat names. The
// answer is a heartbeat's, and has an error if the group was left as it is. No client can send it.
type FaultRequest struct {
	kmsg.HeartbeatRequest
	Evict bool // remove the member first
}
