package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
)

// fixtureClient calls the routes below /fixture/.
type fixtureClient struct {
	t     *testing.T
	admin string
}

// devWithRoutes runs a plain dev until the test ends, and returns its ready line too.
func devWithRoutes(t *testing.T, args ...string) (c fixtureClient, ready map[string]string) {
	t.Helper()
	lines, end := runDev(t, append(args, "-o", "json")...)
	t.Cleanup(func() { end() })
	if lines.Scan(); json.Unmarshal(lines.Bytes(), &ready) != nil {
		t.Fatalf("the first line is %q", lines.Text())
	}
	return fixtureClient{t, ready["admin"]}, ready
}

// send posts body, or gets path if there is none. header has names and values in turn.
func (c fixtureClient) send(path, body string, header ...string) (status int, answer string) {
	c.t.Helper()
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(c.t.Context(), method, "http://"+c.admin+"/fixture/"+path, strings.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	for pair := range slices.Chunk(header, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	req.Host = req.Header.Get("Host")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		c.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		c.t.Fatal(err)
	}
	return resp.StatusCode, strings.TrimSpace(string(text))
}

// ok sends a request that must succeed, and decodes the answer into v.
func (c fixtureClient) ok(path, body string, v any) {
	c.t.Helper()
	if status, answer := c.send(path, body); status != http.StatusOK || json.Unmarshal([]byte(answer), v) != nil {
		c.t.Fatalf("%s %s: %d %s", path, body, status, answer)
	}
}

func (c fixtureClient) fault(op string, broker int32) {
	c.t.Helper()
	c.ok("faults", fmt.Sprintf(`{"op":%q,"broker":%d}`, op, broker), new(any))
}

type fixturePartition struct {
	Leader int32
	ISR    []int32
}

func (c fixtureClient) partition(query string) (p fixturePartition) {
	c.t.Helper()
	c.ok("partitions/t/0?"+query, "", &p)
	return p
}

func (c fixtureClient) timeline() (lines []string) {
	c.t.Helper()
	var answer struct{ Events []struct{ Message string } }
	c.ok("timeline", "", &answer)
	for _, e := range answer.Events {
		lines = append(lines, e.Message)
	}
	return lines
}

func TestFixtureRoutesRefuseBadInput(t *testing.T) {
	c, _ := devWithRoutes(t, "--topic", "t:1:3")
	for request, want := range map[string]string{
		`faults [1]`:                                                "400 the body is not a JSON object",
		`faults {"op":"kill","broker":1} {}`:                        "400 the body is not a JSON object",
		`faults {"broker":1}`:                                       "400 no operation",
		`faults {"op":"explode","broker":1}`:                        `400 unknown operation "explode"`,
		`faults {"op":"kill","broker":null}`:                        "400 no broker",
		`faults {"op":"kill","broker":"1"}`:                         "400 broker: found a JSON string where a whole number",
		`faults {"op":"kill","broker":1,"Partitions":["t-0"]}`:      `400 this request has no field "Partitions"`,
		`faults {"op":"kill","broker":1,"topic":"t"}`:               `400 this request has no field "topic"`,
		`faults {"op":"kill","broker":1,"delay_ms":0}`:              "400 delay_ms does not apply to fault kill",
		`faults {"op":"slow","broker":1}`:                           "400 fault slow needs delay_ms or bytes_per_second",
		`faults {"op":"skew","broker":1,"delay_ms":9300000000000}`:  "400 delay_ms 9300000000000 is out of range",
		`faults {"op":"pause","broker":1,"partitions":[]}`:          "400 partitions is empty",
		`faults {"op":"answer","broker":1,"error":"nope"}`:          `400 error "nope": give`,
		`faults {"op":"kill","broker":1000}`:                        "404 broker 1000 does not exist",
		`faults {"op":"cut","broker":1,"peer":7}`:                   "404 broker 7 does not exist",
		`faults {"op":"pause","broker":1,"follower":1000}`:          "404 broker 1000 does not exist",
		`faults {"op":"pause","broker":1,"partitions":["t-1"]}`:     "404 partition t-1 does not exist",
		`faults {"op":"start","broker":1}`:                          "409 broker 1: start: the broker is up",
		`faults {"op":"fail-request","api":"Fetch","error":"nope"}`: `400 unknown error "nope"`,
		`faults {"op":"lose-answer","api":"Fetch","peer":1}`:        `400 this request has no field "peer"`,
		`faults {"op":"lose-answer","api":"Fetch","broker":7}`:      "404 broker 7 does not exist",
		`faults {"op":"lose-answer","api":"Fetch","topic":""}`:      `404 topic "" does not exist`,
		`partitions/nope/0?leader=any&timeout_ms=0`:                 `404 topic "nope" does not exist`,
		`partitions/t%2Fpartitions/0`:                               `404 topic "t/partitions" does not exist`,
		`partitions/t/x`:                                            `400 partition "x": give its number`,
		`partitions/t/0?lead=1`:                                     `400 unknown parameter "lead"`,
		`partitions/t/0?leader=1,2`:                                 `400 leader "1,2": give`,
		`partitions/t/0?leader=1&leader=2`:                          "400 leader is given more than once",
		`partitions/t/0?isr=`:                                       `400 isr "": give`,
		`partitions/t/0?timeout_ms=-1`:                              `400 timeout_ms "-1": give`,
		`partitions/t/0?isr=1,7`:                                    "404 broker 7 does not exist",
		`partitions/t/0?isr=1&timeout_ms=0`:                         "504 waited 0s for t-0 to have ISR [1]; it has leader ",
		`records/t?timeout_ms=0`:                                    `400 timeout_ms "0": give`,
		`lost-records?strict=true`:                                  `400 unknown parameter "strict"`,
		`lost-records?timeout_ms=0`:                                 `400 timeout_ms "0": give`,
		`faults {"op":"fail-request","applied":"yes"}`:              "400 applied: found a JSON string where true or false belongs",
		`topics {}`:                                                  "400 no name",
		`topics {"name":"t"}`:                                        "409 create topic t: TOPIC_ALREADY_EXISTS",
		`topics {"name":"u","partitions":0}`:                         "400 create topic u: INVALID_PARTITIONS",
		`topics {"name":"u","replication_factor":65537}`:             "400 replication_factor: found a JSON number 65537",
		`topics {"name":"u","configs":{"retention.ms":1}}`:           "400 configs: found a JSON number where a string",
		`topics {"name":"u","configs":{"min.insync.replicas":"no"}}`: "400 create topic u: INVALID_CONFIG",
		`topics`: "404 there is no route GET",
	} {
		path, body, _ := strings.Cut(request, " ")
		status, answer := c.send(path, body)
		var refusal struct{ Error string }
		if err := json.Unmarshal([]byte(answer), &refusal); err != nil || !strings.HasPrefix(fmt.Sprint(status, " ", refusal.Error), want) {
			t.Errorf("%s: %d %s, want %s", request, status, answer, want)
		}
	}
	for _, fromWebPage := range [][]string{
		{"faults", `{"op":"kill","broker":1}`, "Origin", "http://other.example"},
		{"topics", `{"name":"u"}`, "Origin", "http://other.example"},
		{"timeline", "", "User-Agent", "Mozilla/5.0", "Host", "other.example"},
		{"partitions/t/0", "", "User-Agent", "Mozilla/5.0", "Host", "other.example"},
	} {
		if status, answer := c.send(fromWebPage[0], fromWebPage[1], fromWebPage[2:]...); status != http.StatusForbidden {
			t.Errorf("%q: %d %s", fromWebPage, status, answer)
		}
	}
	if lines := c.timeline(); len(lines) > 0 {
		t.Errorf("refused requests had effects: %q", lines)
	}
	for _, line := range []string{"cut 1 --peer 7", "mend 1 --peer 7", "pause 1 --follower 7"} { // another process may start broker 7
		expectZooKeeperExit(t, "fault "+line+" --admin "+c.admin, 0, "7: broker 7 does not exist")
	}
	printedBy(t, "fault", "cut", "1", "--peer", "1000", "--admin", c.admin)
	printedBy(t, "fault", "pause", "1", "--follower", "2", "--admin", c.admin)
}

func TestFixtureHoldsAReassignment(t *testing.T) {
	c, _ := devWithRoutes(t, "--topic", "t:1:1")
	plan := func(replicas, hold string) string {
		return `{"topic":"t","partition":0,"replicas":[` + replicas + `],"hold":` + hold + `}`
	}
	if status, answer := c.send("reassignments", plan("1,2,3", "1")); status != http.StatusBadRequest {
		t.Error(status, answer)
	}
	c.ok("reassignments", plan("1,2,3", "true"), new(any))
	if status, answer := c.send("partitions/t/0?isr=1,2,3&timeout_ms=200", ""); status != http.StatusGatewayTimeout || !strings.Contains(answer, "a hold keeps") {
		t.Error(status, answer)
	}
	c.ok("reassignments/t/0", "", new(any))
	if isr := c.partition("").ISR; len(isr) != 3 {
		t.Errorf("the ISR is %v", isr)
	}
	if status, answer := c.send("reassignments", plan("3,2,1", "true")); status != http.StatusConflict || !strings.Contains(answer, "start one more broker") {
		t.Error(status, answer)
	}
	c.ok("reassignments", plan("3,2,1", "false"), new(any))
}

func TestFixtureFailsTheCreationOfATopic(t *testing.T) {
	c, ready := devWithRoutes(t)
	c.ok("faults", `{"op":"fail-request","api":"create_topics","topic":"new","error":"POLICY_VIOLATION"}`, new(any))
	var out strings.Builder
	err := run(t.Context(), []string{"topics", "create", "new", "--partitions=1", "--replication-factor=1", "--bootstrap-server", ready["bootstrap_servers"]}, &out)
	if err == nil || !strings.Contains(out.String(), "POLICY_VIOLATION") {
		t.Error(err, out.String())
	}
}

func TestFaultsNameABrokerOfAnotherProcess(t *testing.T) {
	c, ready := devWithRoutes(t, "--brokers=1", "--topic", "t:1:1")
	startProgram(t, testenv.Command(t.Context(), installed(t), "broker", "--ids", "7", "--zookeeper", ready["zookeeper"]))
	testenv.Eventually(t, "broker 7", func() bool {
		return run(t.Context(), []string{"zk", "get", "/brokers/ids/7", "--zookeeper", ready["zookeeper"]}, io.Discard) == nil
	})
	printedBy(t, "fault", "pause", "1", "--follower", "7", "--admin", c.admin)
	c.ok("faults", `{"op":"cut","broker":1,"peer":7}`, new(any))
	if status, answer := c.send("faults", `{"op":"kill","broker":7}`); status != http.StatusConflict || !strings.Contains(answer, "another process") {
		t.Error(status, answer)
	}
	status, answer := c.send("reassignments", `{"topic":"t","partition":0,"replicas":[1,7],"hold":true}`)
	if status != http.StatusConflict || !strings.Contains(answer, "cannot be held, because broker 7 runs in another process") {
		t.Error(status, answer)
	}
}

// leaderAccordingTo asks a broker who leads t-0.
func leaderAccordingTo(t *testing.T, address string) int32 {
	t.Helper()
	conn, err := wire.Dial(t.Context(), address, wire.DialOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	resp, err := conn.Request(t.Context(), &kmsg.MetadataRequest{Version: 4, Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}})
	if err != nil {
		t.Fatal(err)
	}
	return resp.(*kmsg.MetadataResponse).Topics[0].Partitions[0].Leader
}

// Nothing here waits: when a fault is answered, the brokers and the timeline show its effects.
func TestFixtureFaultsReturnOnceTheClusterHasReacted(t *testing.T) {
	for _, profile := range []string{"2.6", "3.9"} {
		t.Run(profile, func(t *testing.T) {
			c, ready := devWithRoutes(t, "--profile", profile, "--topic", "t:1:3", "--set", "auto.leader.rebalance.enable=false")
			for _, op := range []string{"kill", "stop", "fail-log-dir", "restart", "bounce", "expire-session"} {
				old := c.partition("").Leader
				c.fault(op, old)
				now := c.partition("").Leader
				if now == old || now < 0 {
					t.Fatalf("after %s %d the leader is %d", op, old, now)
				}
				for i, address := range strings.Split(ready["bootstrap_servers"], ",") {
					if int32(i+1) == old {
						continue
					}
					if got := leaderAccordingTo(t, address); got != now {
						t.Errorf("after %s broker %d names leader %d, not %d", op, i+1, got, now)
					}
				}
				c.timelineLeadsToISR()
				c.fault("restart", old)
				c.partition("isr=1,2,3")
				c.timelineLeadsToISR()
			}
			c.ok("faults", `{"op":"delay-request","api":"fetch","delay_ms":5,"topic":"t","broker":null}`, new(any))
			if lines := c.timeline(); lines[len(lines)-1] != "all brokers: Fetch requests for t wait 5ms" {
				t.Errorf("the timeline ends with %q", lines[len(lines)-1])
			}
			c.ok("faults", `{"op":"delay-request","api":"Metadata","delay_ms":1,"broker":1}`, new(any))
			for range 2 {
				leaderAccordingTo(t, strings.Split(ready["bootstrap_servers"], ",")[0])
			}
			if got, want := c.timeline(), []string{"broker 1: Metadata requests wait 1ms", "broker 1: a fault delayed its first Metadata request"}; !slices.Equal(got[len(got)-2:], want) {
				t.Errorf("the timeline ends with %q, want %q", got[len(got)-2:], want)
			}
			printedBy(t, "topics", "delete", "t", "--yes", "--zookeeper", ready["zookeeper"])
			testenv.Eventually(t, "the deletion", func() bool { status, _ := c.send("partitions/t/0", ""); return status == http.StatusNotFound })
			if lines := c.timeline(); lines[len(lines)-1] != "t: deleted" {
				t.Errorf("the timeline ends with %q", lines[len(lines)-1])
			}
		})
	}
}

// timelineLeadsToISR checks that each change of the ISR begins where the last one ended, and that
// the present ISR is among them.
func (c fixtureClient) timelineLeadsToISR() {
	c.t.Helper()
	present := strings.ReplaceAll(fmt.Sprint(c.partition("").ISR), " ", ",")
	lines := c.timeline()
	var reached []string
	for _, m := range regexp.MustCompile(`t-0: .*ISR (\S+) -> (\S+)`).FindAllStringSubmatch(strings.Join(lines, "\n"), -1) {
		if len(reached) > 0 && reached[len(reached)-1] != m[1] {
			c.t.Fatalf("%q does not follow from the lines before it:\n%s", m[0], strings.Join(lines, "\n"))
		}
		reached = append(reached, m[2])
	}
	if !slices.Contains(reached[max(0, len(reached)-2):], present) { // a follower may have joined since
		c.t.Fatalf("the timeline does not lead to %s:\n%s", present, strings.Join(lines, "\n"))
	}
}

// A leader that is killed while it expands the ISR never learns that it succeeded.
func TestTimelineHasTheLastISRChangeOfALeader(t *testing.T) {
	for _, profile := range []string{"2.6", "3.9"} {
		c, _ := devWithRoutes(t, "--profile", profile, "--topic", "t:1:3", "--set", "replica.fetch.backoff.ms=10", "--set", "replica.fetch.wait.max.ms=20")
		for range 20 {
			leader := c.partition("isr=1,2,3").Leader
			for _, id := range []int32{leader%3 + 1, leader} {
				printedBy(t, "fault", "bounce", fmt.Sprint(id), "--admin", c.admin) // it does not wait for the ISR
			}
			c.fault("resume", leader)
		}
		c.partition("isr=1,2,3")
		c.timelineLeadsToISR()
	}
}

// A snapshot has znodes of an earlier run, but no records that were acknowledged in it.
func TestSnapshotIsNoEarlierRun(t *testing.T) {
	g := treetest.New()
	g.Set("/brokers/ids/1", []byte(`{"version":1,"host":"127.0.0.1","port":9092}`))
	g.Controller(1)
	g.Topic("t", treetest.IDs{1})
	load := []string{"--load", savedTree(t, g.Tree)}
	kept := append([]string{"--data-dir", t.TempDir()}, load...)
	for _, run := range []struct {
		name   string
		flags  []string
		status int
	}{{"in memory", load, 200}, {"new folder", kept, 200}, {"used folder", kept, 409}} {
		t.Run(run.name, func(t *testing.T) {
			c, _ := devWithRoutes(t, run.flags...)
			if status, answer := c.send("lost-records", ""); status != run.status {
				t.Errorf("%d %s, want status %d", status, answer, run.status)
			}
		})
	}
}
