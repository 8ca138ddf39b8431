package servecmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// faultInput is a broker's fault as a user gave it: as flags, or as JSON to /fixture/faults.
type faultInput struct {
	brokers.FaultRequest
	delay time.Duration            // before it was rounded to DelayMS
	given func(flag string) bool   // even with a zero value
	name  func(flag string) string // what the user calls it
}

func (f *faultFlags) check(flags *pflag.FlagSet, r brokers.FaultRequest) error {
	return faultInput{r, f.delay, flags.Changed, func(flag string) string { return "--" + flag }}.check()
}

// CheckFault applies the checks of the fault command to a request to /fixture/faults.
func (*devEvents) CheckFault(r brokers.FaultRequest, has func(field string) bool) error {
	field := strings.NewReplacer("-", "_", "delay", "delay_ms").Replace
	given := func(flag string) bool { return has(field(flag)) }
	if !given("op") {
		return errors.New(`no operation: give one and a broker, as in {"op":"kill","broker":2}`)
	}
	if err := checkFaultOp(r.Op); err != nil {
		return err
	}
	if !given("broker") {
		return fmt.Errorf(`no broker: give its id, as in {"op":%q,"broker":2}`, r.Op)
	}
	delay := time.Duration(r.DelayMS) * time.Millisecond
	if delay.Milliseconds() != r.DelayMS {
		return fmt.Errorf("delay_ms %d is out of range", r.DelayMS)
	}
	return faultInput{r, delay, given, field}.check()
}

func (in faultInput) check() error { return cmp.Or(in.checkFields(), in.checkValues()) }

// checkFields refuses the fields of other operations, because a fault that ignored its partitions
// would hit more than was named.
func (in faultInput) checkFields() error {
	op := faultOps[in.Op]
	for _, name := range slices.Sorted(maps.Keys(faultOps)) {
		for _, flag := range slices.Concat(faultOps[name].needs, faultOps[name].takes) {
			if in.given(flag) && !slices.Contains(op.needs, flag) && !slices.Contains(op.takes, flag) {
				return cmdutil.UsageError("%s does not apply to fault %s; leave it out", in.name(flag), in.Op)
			}
		}
	}
	switch {
	case len(op.needs) > 0 && !slices.ContainsFunc(op.needs, in.given):
		return cmdutil.UsageError("fault %s needs %s", in.Op, strings.Join(slicesx.Map(op.needs, in.name), " or "))
	case in.given("follower") && in.given("partitions"):
		return cmdutil.UsageError("give %s or %s, not both: %[1]s acts on all partitions that the broker leads", in.name("follower"), in.name("partitions"))
	case in.given("partitions") && len(in.Partitions) == 0:
		return cmdutil.UsageError("%s is empty; name some, or leave it out to act on all", in.name("partitions"))
	}
	return nil
}

// checkValues refuses what POST /fault would refuse, or would take to mean nothing or everything.
func (in faultInput) checkValues() error {
	refuse := func(flag, format string, args ...any) error {
		return cmdutil.UsageError("%s %s", in.name(flag), fmt.Sprintf(format, args...))
	}
	for _, name := range in.Partitions {
		if _, err := kafka.ParseTopicPartition(name); err != nil {
			return refuse("partitions", "%q: give a topic and a partition number, such as orders-0", name)
		}
	}
	code, err := kafka.ParseErrorCode(in.Error)
	switch {
	case in.given("error") && (err != nil || code == kafka.NoError):
		return refuse("error", "%q: give the name of one of Kafka's errors, such as KAFKA_STORAGE_ERROR", in.Error)
	case in.given("api") && !slices.Contains([]string{"LeaderAndIsr", "UpdateMetadata", "StopReplica"}, in.API):
		return refuse("api", "%q: give LeaderAndIsr, UpdateMetadata or StopReplica, which are the controller's requests", in.API)
	case in.given("times") && in.Times < 1:
		return refuse("times", "%d: give at least 1, or leave it out to fail all requests until fault clear", in.Times)
	case in.given("delay") && in.Op == "slow" && in.delay < time.Millisecond:
		return refuse("delay", "%v: give at least 1ms; fault resume ends a delay", in.delay)
	case in.given("bytes-per-second") && in.BytesPerSecond < 1:
		return refuse("bytes-per-second", "%d: give a positive rate; fault pause stops replication", in.BytesPerSecond)
	case in.Peer != nil && (*in.Peer < 0 || *in.Peer == in.Broker):
		return refuse("peer", "%d: give the id of a broker other than %d", *in.Peer, in.Broker)
	case in.Follower != nil && (*in.Follower < 0 || *in.Follower == in.Broker):
		return refuse("follower", "%d: give the id of a broker other than %d, which does not fetch from itself", *in.Follower, in.Broker)
	}
	return nil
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
		tp, _ := kafka.ParseTopicPartition(name) // checkValues has accepted it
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
