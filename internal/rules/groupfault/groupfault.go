// Package groupfault has the request with which a fault disturbs a consumer group. No client can send it.
package groupfault

import "github.com/twmb/franz-go/pkg/kmsg"

// Request makes the coordinator rebalance the group of the member that the heartbeat names. The
// answer is a heartbeat's, and has an error if the group was left as it is.
type Request struct {
	kmsg.HeartbeatRequest
	Evict bool // remove the member first
}
