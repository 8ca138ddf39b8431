package cli

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// loneBroker is broker 1, with the test as its controller, 9.
type loneBroker struct {
	t    *testing.T
	port int
}

// startLoneBroker returns a broker that has been sent the list of brokers, and nothing else.
func startLoneBroker(t *testing.T) loneBroker {
	zk, b := testenv.ZooKeeper(t).Addr(), loneBroker{t, testenv.FreePort(t)}
	var broker sync.WaitGroup
	t.Cleanup(broker.Wait)
	broker.Go(func() {
		line := fmt.Sprintf("broker --ids 1 --port-base %d --zookeeper %s --set controlled.shutdown.enable=false", b.port-1, zk)
		_ = run(t.Context(), strings.Fields(line), io.Discard) // the wait below fails then
	})
	testenv.Eventually(t, "the broker answers", func() bool {
		_, code := b.call("status --timeout 1s")
		return code != 3
	})
	b.announce()
	return b
}

func (b loneBroker) address() string { return fmt.Sprintf("127.0.0.1:%d", b.port) }

func (b loneBroker) send(req kmsg.Request) {
	conn, err := wire.Dial(b.t.Context(), b.address(), wire.DialOptions{})
	if err == nil {
		defer conn.Close()
		_, err = conn.Request(b.t.Context(), req)
	}
	if err != nil {
		b.t.Error(err)
	}
}

func (b loneBroker) announce(partitions ...kmsg.UpdateMetadataRequestTopicPartition) {
	endpoint := kmsg.UpdateMetadataRequestLiveBrokerEndpoint{Host: "127.0.0.1", Port: int32(b.port), ListenerName: "PLAINTEXT"}
	b.send(&kmsg.UpdateMetadataRequest{Version: 4, ControllerID: 9, ControllerEpoch: 1, PartitionStates: partitions,
		LiveBrokers: []kmsg.UpdateMetadataRequestLiveBroker{{ID: 1, Endpoints: []kmsg.UpdateMetadataRequestLiveBrokerEndpoint{endpoint}}}})
}

func (b loneBroker) createLog() {
	b.send(&kmsg.LeaderAndISRRequest{Version: 1, ControllerID: 9, ControllerEpoch: 1, PartitionStates: []kmsg.LeaderAndISRRequestTopicPartition{
		{Topic: "pay", ControllerEpoch: 1, Leader: 1, ISR: []int32{1}, Replicas: []int32{2, 1}}}})
}

// call returns both outputs together.
func (b loneBroker) call(line string) (output string, code int) {
	ctx, cancel := context.WithTimeout(b.t.Context(), testenv.Patience)
	defer cancel()
	var out awaitedLog
	streams := &cmdutil.Streams{Out: &out, Err: &out}
	err := execute(ctx, append(strings.Fields(line), "--bootstrap-server", b.address()), streams)
	streams.Flush()
	return withoutProgress(out.String()), cmdutil.ExitCode(err)
}

func (b loneBroker) want(line string, code int, pattern string) {
	if out, got := b.call(line); got != code || !regexp.MustCompile(pattern).MatchString(out) {
		b.t.Errorf("%s: exit code %d, want %d and %q:\n%s", line, got, code, pattern, out)
	}
}

func TestStartingClusterIsNotTakenForEmpty(t *testing.T) {
	t.Parallel()
	b := startLoneBroker(t)
	b.createLog()
	var commands sync.WaitGroup
	commands.Go(func() { b.want("elect unclean --all --first --dry-run", 0, "unclean election of pay-0") })
	commands.Go(func() { b.want("topics describe --under-replicated-partitions", 0, `\npay +0 `) })
	commands.Go(func() { b.want("topics describe pay --if-exists --unavailable-partitions", 0, `\npay +0 `) })
	commands.Go(func() { b.want("topics list", 0, `\Apay\n\z`) })
	commands.Go(func() { b.want("wait --timeout 2s", 3, "gave up") })
	time.Sleep(500 * time.Millisecond) // a command that comes later passes too
	b.announce(kmsg.UpdateMetadataRequestTopicPartition{Topic: "pay", ControllerEpoch: 1, Leader: -1, ISR: []int32{2}, Replicas: []int32{2, 1}})
	commands.Wait()
}

func TestOnlyLogsWithoutTopicsGetAWarning(t *testing.T) {
	t.Parallel()
	b := startLoneBroker(t)
	b.want("topics list", 0, `\A\z`)
	b.want("topics describe pay --if-exists", 0, `\A\z`)
	b.want("elect unclean --all --first --dry-run", 0, `\A[^\n]*\nnothing to do\n\z`)

	b.createLog()
	b.want("topics list --timeout 4s", 0, `\Awarning: the brokers have logs but list no topic[^\n]*\n\z`)
}

// A readiness loop calls wait with a short timeout, and must not let clients in before the topics are known.
func TestWaitGivesAStartingClusterItsFullTime(t *testing.T) {
	t.Parallel()
	b := startLoneBroker(t)
	b.createLog()
	var commands sync.WaitGroup
	const why = "the brokers have logs but list no topic"
	commands.Go(func() { b.want("wait --timeout 6s", 3, `gave up after 6s \(--timeout\): `+why) })
	commands.Go(func() { b.want("wait --timeout 6s --broker 1", 3, `gave up after 6s \(--timeout\): `+why) })
	commands.Go(func() { b.want("wait --timeout 6s -o json", 3, `(?s)"done": false.*"waiting_for": "`+why) })
	commands.Go(func() { b.want("wait --timeout 15s", 3, `gave up after 15s \(--timeout\): `+why) }) // between its two checks
	// Leftover folders without a topic look the same, so the wait must end.
	commands.Go(func() { b.want("wait --timeout 2m", 0, `(?s)\Awarning: `+why+`.*\n0 of 0 partitions in sync\n\z`) })
	commands.Wait()
}
