package compat

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A fixture is a running "dev --fixture".
type fixture struct {
	cmd    *exec.Cmd
	stdin  io.Closer
	stdout *bufio.Reader
	line   string
	ready  struct {
		Admin, ZooKeeper string
		BootstrapServers string `json:"bootstrap_servers"`
		SecureDir        string `json:"secure_dir"`
		Event            string
	}
}

// startFixture returns when the fixture has printed its line.
func startFixture(t *testing.T, flags string) *fixture {
	t.Helper()
	cmd := command(t, "dev --fixture "+flags)
	cmd.Stderr = t.Output()
	stdin, err := cmd.StdinPipe()
	must(t, err)
	stdout, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() {
		stdin.Close()
		_ = cmd.Wait() // end has checked the result, or another test does
	})
	f := &fixture{cmd: cmd, stdin: stdin, stdout: bufio.NewReader(stdout)}
	f.line, err = f.stdout.ReadString('\n')
	must(t, err)
	must(t, json.Unmarshal([]byte(f.line), &f.ready))
	return f
}

// end waits for the process to exit, and says how it did.
func (f *fixture) end(t *testing.T) string {
	t.Helper()
	rest, err := io.ReadAll(f.stdout)
	must(t, err)
	_ = f.cmd.Wait() // the exit code is in the result
	return fmt.Sprintf("exit %d, further output %q", f.cmd.ProcessState.ExitCode(), rest)
}

// call sends a request, given as "METHOD ROUTE [BODY]". It returns the status and the JSON fields of the answer, and
// the values of the named fields.
func (f *fixture) call(t *testing.T, req string, values ...string) []string {
	t.Helper()
	method, rest, _ := strings.Cut(req, " ")
	route, body, _ := strings.Cut(rest, " ")
	status, text, err := request(method, "http://"+f.ready.Admin+"/fixture/"+route, body)
	must(t, err)
	var answer map[string]any
	must(t, json.Unmarshal([]byte(text), &answer))
	facts := append(fields(req, text), fmt.Sprintf("%s: status %d", req, status))
	for _, name := range values {
		facts = append(facts, fmt.Sprintf("%s: %s is %v", req, name, answer[name]))
	}
	return facts
}

// TestFixture checks the contract of docs/fixtures.md, on which the wrappers and users' own harnesses rely.
func TestFixture(t *testing.T) {
	t.Parallel()
	f := startFixture(t, "--brokers=3 --topic=orders:1:3:min.insync.replicas=2 --set=num.partitions=2")
	facts := append(fields("ready line", f.line), "ready line: event is "+f.ready.Event)
	call := func(req string, values ...string) { facts = append(facts, f.call(t, req, values...)...) }

	// Users' tests depend on placement: the second broker leads, and does not get its partition back.
	call("GET partitions/orders/0", "topic", "partition", "leader", "leader_epoch", "isr", "replicas")
	call(`POST faults {"op":"kill","broker":2}`, "op", "broker")
	call("GET partitions/orders/0?timeout_ms=30000", "leader", "isr") // no condition: the fault has waited for the election
	call("GET partitions/orders/0?not_leader=2&isr=3,1", "leader")
	call("GET partitions/orders/0?leader=2&timeout_ms=10")
	call(`POST faults {"op":"pause","broker":2}`)
	call(`POST faults {"op":"start","broker":2}`)
	call("GET partitions/orders/0?leader=any&isr=1,2,3", "leader")
	call("GET partitions/orders/0?leader=1")
	call(`POST topics {"name":"audit","partitions":1,"replication_factor":2,"configs":{"cleanup.policy":"compact"}}`,
		"name", "partitions", "replication_factor", "configs")
	call(`POST topics {"name":"defaults","partitions":null}`, "partitions", "replication_factor")
	call("GET partitions/audit/0", "leader")
	call("GET partitions/__consumer_offsets/2")
	call("GET partitions/__transaction_state/2")

	for _, body := range []string{
		`{"op":"fail-request","api":"Produce","error":"NOT_ENOUGH_REPLICAS","times":1,"broker":1,"topic":"orders"}`,
		`{"op":"delay-request","api":"Fetch","delay_ms":10,"broker":null}`,
		`{"op":"lose-answer","api":"EndTxn","times":1}`,
		`{"op":"status","broker":1}`,
		`{"op":"clear-requests"}`,
		`{"op":"pause","broker":1,"follower":3}`,
		`{"op":"resume","broker":1,"follower":3}`,
		`{"op":"slow","broker":3,"delay_ms":1,"bytes_per_second":1000000,"partitions":["orders-0"]}`,
		`{"op":"resume","broker":3}`,
		`{"op":"cut","broker":3,"peer":2}`,
		`{"op":"mend","broker":3}`,
		`{"op":"answer","broker":1,"error":"KAFKA_STORAGE_ERROR","api":"StopReplica","times":1}`,
		`{"op":"clear","broker":1}`,
		`{"op":"restart","broker":3}`,
		`{"op":"stop","broker":3}`,
		// These are refused.
		`{"op":"kill","broker":7}`,
		`{"op":"kill"}`,
		`{"op":"unknown","broker":1}`,
		`{"op":"kill","broker":1,"unknown":1}`,
		`{"op":"kill","broker":1,"delay_ms":1}`,
		`{"op":"lose-answer","api":"Produce","topic":"missing"}`,
	} {
		for _, fact := range f.call(t, "POST faults "+body) {
			if !strings.Contains(fact, "$.state.partitions[].") { // which of these are set depends on timing
				facts = append(facts, fact)
			}
		}
	}
	for _, refused := range []string{`POST topics {"name":"audit"}`, `POST topics {}`, "GET partitions/missing/0", "GET partitions/orders/1",
		"GET partitions/__consumer_offsets/3", "GET partitions/orders/0?unknown=1", "GET unknown"} {
		call(refused)
	}

	call("GET timeline")
	var timeline struct{ Events []struct{ Event string } }
	must(t, json.Unmarshal([]byte(awaitPage(t, f.ready.Admin, "/fixture/timeline", "")), &timeline))
	for _, e := range timeline.Events {
		facts = append(facts, "GET timeline: has the event "+e.Event)
	}

	must(t, f.stdin.Close())
	checkFacts(t, "fixture", append(facts, "standard input closes: "+f.end(t)))
}

// TestFixtureReports checks the routes that report hits, lost records, groups, faults and the cluster.
func TestFixtureReports(t *testing.T) {
	t.Parallel()
	f := startFixture(t, "--brokers=2 --topic=orders:2:2 --set=replica.lag.time.max.ms=600000")
	var facts []string
	call := func(req string, values ...string) {
		for _, fact := range f.call(t, req, values...) {
			if !strings.Contains(fact, "$.state.partitions[].") { // which of these are set depends on timing
				facts = append(facts, fact)
			}
		}
	}
	ctx, client := connect(t, f.ready.ZooKeeper, kgo.ClientID("shop"), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, LeaderEpoch: -1})
	eventually(t, func() error { return kadm.NewClient(client).CommitAllOffsets(ctx, group, offsets) })
	call("GET groups/billing?committed=orders-0:0", "group", "state", "offsets")
	call("GET groups/billing?committed=orders", "group", "state", "offsets")
	call("GET cluster")

	call(`POST faults {"op":"delay-request","api":"Produce","delay_ms":1,"times":1,"partitions":["orders-0"],"client_id":"shop","name":"late"}`)
	call(`POST faults {"op":"lose-answer","api":"Heartbeat","group":"billing","skip":1}`)
	call(`POST faults {"op":"fail-request","api":"Produce","error":"NOT_ENOUGH_REPLICAS","transactional_id":"writer","overtake":true}`)
	call("GET faults")
	call(`POST faults {"op":"pause","broker":1}`)
	must(t, client.ProduceSync(ctx, nthRecord(0)).FirstErr())
	call("GET hits/late?at_least=1", "hits")
	call("GET hits/late?at_least=2")
	call("GET hits/Heartbeat", "hits")
	call("GET hits/Heartbeat?at_least=1&timeout_ms=10")
	call("GET hits/missing")
	call(`POST faults {"op":"kill","broker":2}`)
	call("GET lost-records")
	call("GET timeline")
	checkFacts(t, "fixture-reports", facts)
}

// TestFixtureRecords checks the routes for records, listeners and the proof that nothing is lost, and a reset.
func TestFixtureRecords(t *testing.T) {
	t.Parallel()
	f := startFixture(t, "--brokers=1 --topic=orders:2:1")
	var facts []string
	call := func(req string, values ...string) { facts = append(facts, f.call(t, req, values...)...) }
	ctx, client := connect(t, f.ready.ZooKeeper)
	order := nthRecord(0)
	order.Headers = []kgo.RecordHeader{{Key: "gift", Value: []byte("yes")}}
	must(t, client.ProduceSync(ctx, order).FirstErr())
	call("GET records/orders")
	call("GET records/missing")
	call("GET groups/billing?committed=orders&timeout_ms=10")
	call("GET listeners/PLAINTEXT")
	call("GET listeners/SSL")
	call("GET lost-records", "losses")
	call(`POST faults {"op":"reset"}`, "op")
	call("GET records/orders", "records")
	checkFacts(t, "fixture-records", facts)
}

// TestFixtureLeaders checks the faults with which a leader loses records, and the wait for a group that reads.
func TestFixtureLeaders(t *testing.T) {
	t.Parallel()
	f := startFixture(t, "--brokers=2 --ports=0,0 --topic=orders:1:2")
	var facts []string
	call := func(req string, values ...string) {
		for _, fact := range f.call(t, req, values...) {
			if !strings.Contains(fact, "$.state.partitions[].") { // which of these are set depends on timing
				facts = append(facts, fact)
			}
		}
	}
	call("GET groups/billing?reading=true&timeout_ms=10")
	call(`POST faults {"op":"cut-zookeeper","broker":2}`, "op", "broker")
	call("GET cluster")
	call(`POST faults {"op":"mend","broker":2}`)
	call(`POST faults {"op":"kill-at-request","api":"Produce","times":1}`, "op")
	call("GET timeline")
	checkFacts(t, "fixture-leaders", facts)
}

// TestSecureFixture also checks the files that the Python package opens.
func TestSecureFixture(t *testing.T) {
	t.Parallel()
	f := startFixture(t, "--brokers=1 --profile=3.9 --secure")
	facts := fields("ready line", f.line)
	files, err := os.ReadDir(f.ready.SecureDir)
	must(t, err)
	for _, file := range files {
		facts = append(facts, "secure_dir has "+file.Name())
	}
	must(t, f.cmd.Process.Signal(syscall.SIGTERM))
	facts = append(facts, "SIGTERM: "+f.end(t))
	if _, err := os.Stat(f.ready.SecureDir); os.IsNotExist(err) {
		facts = append(facts, "secure_dir is removed at the end")
	}
	out, code := run(t, "dev --fixture --brokers=0")
	checkFacts(t, "fixture-secure", append(facts, fmt.Sprintf("a start that fails: exit %d, output %q", code, out)))
}
