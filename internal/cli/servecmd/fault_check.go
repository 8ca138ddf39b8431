package servecmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/node/fixture"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func (f *faultFlags) check(flags *pflag.FlagSet, r brokers.FaultRequest) error {
	in := fixture.FaultInput{FaultRequest: r, Delay: f.delay, Given: flags.Changed, Name: func(flag string) string { return "--" + flag }}
	if err := in.Check(); err != nil {
		return cmdutil.UsageError("%w", err)
	}
	return nil
}

var errZooKeeperIsNoPeer = cmdutil.UsageError("ZooKeeper is no peer; run fault cut-zookeeper BROKER, and end that with fault mend BROKER")

func namesZooKeeper(peer string) bool {
	return strings.EqualFold(peer, "zookeeper") || strings.EqualFold(peer, "zk")
}

// explainPeer words the error for a --peer that is no number.
func explainPeer(cmd *cobra.Command, err error) error {
	invalid, ok := errors.AsType[*pflag.InvalidValueError](err)
	switch {
	case !ok || invalid.GetFlag().Name != "peer":
		return cmd.Root().FlagErrorFunc()(cmd, err)
	case namesZooKeeper(invalid.GetValue()):
		return errZooKeeperIsNoPeer
	}
	return cmdutil.UsageError("--peer %q: give a broker's id, or %d for the controller of dev", invalid.GetValue(), devController)
}

// unknownBroker warns of a peer or follower that a dev cluster lacks. That is no error, since another
// process may start it later. Only dev answers the request below with JSON.
func (p adminPort) unknownBroker(ctx context.Context, r brokers.FaultRequest) []string {
	flag, id := "follower", r.Follower
	if r.Peer != nil && *r.Peer != devController {
		flag, id = "peer", r.Peer
	}
	if id == nil {
		return nil
	}
	code, text, _ := p.exchange(ctx, "/fixture/faults", brokers.FaultRequest{Broker: *id, Op: "status"}, "") // the fault itself reports an error
	var answer struct{ Error string }
	if code == http.StatusNotFound && json.Unmarshal(text, &answer) == nil && answer.Error != "" {
		return []string{fmt.Sprintf("--%s %d: %s", flag, *id, answer.Error)}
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
		tp, _ := kafka.ParseTopicPartition(name) // check has accepted it
		if leader, ok := leaders[tp]; !ok {
			absent = append(absent, tp)
		} else if leader == r.Broker && (r.Op == "pause" || r.Op == "slow") {
			led = append(led, tp)
		}
	}
	if len(absent) > 0 {
		warnings = append(warnings, fmt.Sprintf("broker %d has no replica of %s; the operation status lists its replicas", r.Broker, humanize.List(absent)))
	}
	if len(led) > 0 {
		warnings = append(warnings, fmt.Sprintf("broker %d leads %s, and this fault acts only where it is a follower", r.Broker, humanize.List(led)))
	}
	return warnings
}
