package brokerport

import (
	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/rules/quota"
	"github.com/zkcontroller/zkcontroller/internal/rules/quota/throttling"
)

func window(samples, seconds int64) quota.Window {
	return quota.Window{Samples: int(samples), Seconds: int(seconds)}
}

// Throttles returns the throttles that the dynamic configurations of all brokers and of this one
// set. As in Kafka, a rate in the broker's file has no effect.
func (s Settings) Throttles(all, own map[string]string) brokers.ThrottlesChanged {
	rates := Settings{}.Over(all, own)
	replication := window(s.number("replication.quota.window.num"), s.number("replication.quota.window.size.seconds"))
	logDirs := window(s.number("alter.log.dirs.replication.quota.window.num"), s.number("alter.log.dirs.replication.quota.window.size.seconds"))
	return brokers.ThrottlesChanged{
		Leader:   quota.Limit{BytesPerSecond: rates.number("leader.replication.throttled.rate"), Window: replication},
		Follower: quota.Limit{BytesPerSecond: rates.number("follower.replication.throttled.rate"), Window: replication},
		LogDirs:  quota.Limit{BytesPerSecond: rates.number("replica.alter.log.dirs.io.max.bytes.per.second"), Window: logDirs},
	}
}

// Quotas returns the windows over which client quotas are measured.
func (s Settings) Quotas() throttling.Options {
	return throttling.Options{
		Window:    window(s.number("quota.window.num"), s.number("quota.window.size.seconds")),
		Mutations: window(s.number("controller.quota.window.num"), s.number("controller.quota.window.size.seconds")),
	}
}
