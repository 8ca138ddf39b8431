package servecmd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// checkValues refuses what the admin port would refuse, or would take to mean nothing or everything.
func (f *faultFlags) checkValues(flags *pflag.FlagSet, r brokers.FaultRequest) error {
	for _, name := range r.Partitions {
		if _, err := kafka.ParseTopicPartition(name); err != nil {
			return cmdutil.UsageError("--partitions %q: give a topic and a partition number, such as orders-0", name)
		}
	}
	code, err := kafka.ParseErrorCode(r.Error)
	switch given := flags.Changed; {
	case given("error") && (err != nil || code == kafka.NoError):
		return cmdutil.UsageError("--error %q: give the name of one of Kafka's errors, such as KAFKA_STORAGE_ERROR", r.Error)
	case given("api") && !slices.Contains([]string{"LeaderAndIsr", "UpdateMetadata", "StopReplica"}, r.API):
		return cmdutil.UsageError("--api %q: give LeaderAndIsr, UpdateMetadata or StopReplica, which are the controller's requests", r.API)
	case given("times") && r.Times < 1:
		return cmdutil.UsageError("--times %d: give at least 1, or leave it out to fail all requests until fault clear", r.Times)
	case given("delay") && r.Op == "slow" && f.delay < time.Millisecond:
		return cmdutil.UsageError("--delay %v: give at least 1ms; fault resume ends a delay", f.delay)
	case given("bytes-per-second") && r.BytesPerSecond < 1:
		return cmdutil.UsageError("--bytes-per-second %d: give a positive rate, such as 1MB; fault pause stops replication", r.BytesPerSecond)
	case r.Peer != nil && (*r.Peer < 0 || *r.Peer == r.Broker):
		return cmdutil.UsageError("--peer %d: give the id of a broker other than %d", *r.Peer, r.Broker)
	case r.Follower != nil && (*r.Follower < 0 || *r.Follower == r.Broker):
		return cmdutil.UsageError("--follower %d: give the id of a broker other than %d, which does not fetch from itself", *r.Follower, r.Broker)
	}
	return nil
}

// misses returns warnings about the named partitions that a fault would not affect now. They are
// not errors, because a test may set a fault before it creates the topic or moves the leader.
func (p adminPort) misses(ctx context.Context, r brokers.FaultRequest) (warnings []string) {
	if len(r.Partitions) == 0 {
		return nil
	}
	status, err := p.fault(ctx, brokers.FaultRequest{Broker: r.Broker, Op: "status"})
	if err != nil || status.State == nil {
		return nil // the fault itself reports it
	}
	leaders := map[kafka.TopicPartition]kafka.BrokerID{}
	for _, replica := range status.State.Partitions {
		leaders[replica.Partition] = replica.Leader
	}
	var absent, led []kafka.TopicPartition
	for _, name := range r.Partitions {
		tp, _ := kafka.ParseTopicPartition(name) // checkValues has accepted it
		if leader, ok := leaders[tp]; !ok {
			absent = append(absent, tp)
		} else if leader == r.Broker && (r.Op == "pause" || r.Op == "slow") {
			led = append(led, tp)
		}
	}
	if len(absent) > 0 {
		warnings = append(warnings, fmt.Sprintf("broker %d has no replica of %s; see zkcontroller fault status %[1]d", r.Broker, humanize.List(absent)))
	}
	if len(led) > 0 {
		warnings = append(warnings, fmt.Sprintf("broker %d leads %s, and this fault acts only where it is a follower", r.Broker, humanize.List(led)))
	}
	return warnings
}
