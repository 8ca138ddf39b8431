package consumergroup

import (
	"fmt"
	"math"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Since is the first release whose OffsetCommit and OffsetFetch both carry a member's epoch. The protocol needs that.
var Since = kafka.ProtocolVersion{Major: 3, Minor: 7}

// Config has Kafka's keys below group.consumer. Zero values are not defaults: start from DefaultConfig.
type Config struct {
	HeartbeatInterval  time.Duration // heartbeat.interval.ms
	SessionTimeout     time.Duration // session.timeout.ms
	AssignmentInterval time.Duration // assignment.interval.ms: the least time between two target assignments
	RegexRefresh       time.Duration // regex.refresh.interval.ms
	MaxSize            int           // max.size
	Assignors          []string      // assignors; the first is the default

	// AfterReset is set in a fixture that has been reset, whose consumers may have outlived their groups. They are
	// then told that they are no members, and join again. Kafka's answer that the group is missing would end them.
	AfterReset bool
}

// The names of the assignors.
const (
	Uniform = "uniform"
	Range   = "range"
)

// DefaultConfig returns the defaults of Kafka 4.
func DefaultConfig() Config {
	return Config{HeartbeatInterval: 5 * time.Second, SessionTimeout: 45 * time.Second, AssignmentInterval: time.Second,
		RegexRefresh: 10 * time.Minute, MaxSize: math.MaxInt32, Assignors: []string{Uniform, Range}}
}

// Check refuses the settings with which no group could work.
func (c Config) Check() error {
	switch {
	case c.HeartbeatInterval <= 0 || c.HeartbeatInterval >= c.SessionTimeout:
		return fmt.Errorf("group.consumer.heartbeat.interval.ms=%d must be at least 1 and below group.consumer.session.timeout.ms=%d; change one of them",
			c.HeartbeatInterval.Milliseconds(), c.SessionTimeout.Milliseconds())
	case c.MaxSize < 1:
		return fmt.Errorf("group.consumer.max.size=%d admits no members; set 1 or more", c.MaxSize)
	case len(c.Assignors) == 0:
		return fmt.Errorf("group.consumer.assignors is empty; name %s, %s or both", Uniform, Range)
	}
	for _, name := range c.Assignors {
		if name != Uniform && name != Range {
			return fmt.Errorf("group.consumer.assignors has %q, but custom classes cannot run here; name %s, %s or both", name, Uniform, Range)
		}
	}
	return nil
}
