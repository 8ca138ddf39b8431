package cli

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
)

func TestRequestFaultUsage(t *testing.T) {
	t.Setenv(cmdutil.AdminVariable, "")
	for args, want := range map[string]string{
		"fault lose-answer":                                        "give one broker's id or all",
		"fault lose-answer any --api Fetch":                        `"any" is not a broker id`,
		"fault lose-answer all":                                    "needs an api",
		"fault lose-answer all --api Prodcue":                      `unknown api "Prodcue"; did you mean Produce?`,
		"fault lose-answer all --api EndTransaction":               "such as Produce, Fetch, OffsetCommit or EndTxn",
		"fault lose-answer all --api ApiVersions":                  "ApiVersions sets up a connection",
		"fault lose-answer all --api leaderandisr":                 "LeaderAndIsr comes from the controller",
		"fault lose-answer all --api EndTxn --topic t":             "EndTxn cannot be limited to a topic",
		"fault lose-answer all --api Fetch --topic=":               "--topic is empty",
		"fault lose-answer all --api Fetch --times 0":              "give at least 1",
		"fault lose-answer all --api Fetch --partitions t":         `"t" is not a partition`,
		"fault lose-answer all --api Fetch --peer 1":               "--peer does not apply",
		"fault lose-answer all --api Fetch --client-id=":           "--client-id is empty",
		"fault clear-requests all --skip 1":                        "takes no skip",
		"fault kill 2 --group g":                                   "--group does not apply to fault kill",
		"fault hits":                                               "give one fault's --name or --api",
		"fault hits Fetch --times 0":                               "give at least 1",
		"fault hits Fetch --skip 1":                                "--skip does not apply",
		"fault lose-answer all --api Fetch --error NOT_CONTROLLER": "takes no error",
		"fault lose-answer all --api Fetch --delay 1s":             "takes no delay",
		"fault delay-request all --api Fetch":                      "needs a delay",
		"fault fail-request all --api Fetch":                       "needs an error",
		"fault fail-request all --api Fetch --error NONE":          `unknown error "NONE"`,
		"fault fail-request all --api Fetch --error not_leader":    "did you mean NOT_LEADER_OR_FOLLOWER?",
		"fault clear-requests all --topic a,b":                     `"a,b" is not a topic's name`,
		"fault clear-requests all --times 1":                       "takes no times",
		"fault kill 2 --topic t":                                   "--topic does not apply to fault kill",

		"fault fail-request all --api Fetch --topic t --error FETCH_SESSION_ID_NOT_FOUND":     "about a whole fetch session",
		"fault fail-request all --api Produce --error NOT_ENOUGH_REPLICAS --applied":          "or give one of REQUEST_TIMED_OUT, NOT_ENOUGH_REPLICAS_AFTER_APPEND",
		"fault fail-request all --api Fetch --error REQUEST_TIMED_OUT --applied":              "applied has no meaning for REQUEST_TIMED_OUT in answer to Fetch",
		"fault fail-request all --api Fetch --error REQUEST_TIMED_OUT --overtake":             "overtake is about the batches of Produce",
		"fault fail-request all --api Produce --error REQUEST_TIMED_OUT --applied --overtake": "no batch is left to overtake",
		"fault lose-answer all --api Produce --applied":                                       "applied is for fail-request only",
		"fault lose-answer all --api Produce --overtake":                                      "overtake is for fail-request only",
		"fault kill 2 --applied": "--applied does not apply to fault kill",
	} {
		err := run(t.Context(), strings.Fields(args), io.Discard)
		if cmdutil.ExitCode(err) != 2 || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %s", args, err, want)
		}
	}
}

func TestRequestFaultCommand(t *testing.T) {
	f := startFaulty(t)
	t.Setenv(cmdutil.AdminVariable, f.c.Admin())
	do := func(args, want string) {
		t.Helper()
		if got := printedBy(t, strings.Fields(args)...); !strings.HasPrefix(got, want) {
			t.Errorf("%s printed %q, want %q", args, got, want)
		}
	}
	do("fault fail-request all --api produce --error invalid_record --times 2 --topic t", "all brokers: the next 2 Produce requests for t fail with INVALID_RECORD\n")
	do("fault delay-request 2 --api INIT_PRODUCER_ID --delay 2s", "broker 2: InitProducerId requests wait 2s\n")
	if err := f.client.ProduceSync(t.Context(), kgo.StringRecord("v")).FirstErr(); !errors.Is(err, kerr.InvalidRecord) {
		t.Errorf("produce: %v", err)
	}
	const left = "fault on all brokers: the next Produce request for t fails with INVALID_RECORD\n"
	do("fault status 1", "broker 1 is running\n"+left+"PARTITION")
	do("fault status 2", "broker 2 is running\n"+left+"fault on broker 2: InitProducerId requests wait 2s\nPARTITION")
	do("fault clear-requests 2", "broker 2: faults on requests cleared\n")
	do("fault status 2", "broker 2 is running\n"+left+"PARTITION")
	do("fault lose-answer all --api TxnOffsetCommit --partitions t-0 --group g --transactional-id id --client-id c --skip 2 --name n",
		`all brokers (n): after 2 skipped, TxnOffsetCommit requests of client "c", group "g" and transactional id "id" for t-0 are carried out`)
	const timeout = "fault fail-request all --api Produce --error REQUEST_TIMED_OUT"
	do(timeout, "all brokers: Produce requests fail with REQUEST_TIMED_OUT after the records are appended\n")
	do(timeout+" --applied=false", "all brokers: Produce requests fail with REQUEST_TIMED_OUT\n")
	const eviction = "fault fail-request all --api Heartbeat --error UNKNOWN_MEMBER_ID"
	for flag, warns := range map[string]bool{"": true, " --applied": false, " --applied=false": false} {
		if got := printedBy(t, strings.Fields(eviction+flag+" -o json")...); strings.Contains(got, "set applied") != warns {
			t.Errorf("with %q: %s", flag, got)
		}
	}
	do("fault clear-requests all", "all brokers: faults on requests cleared\n")
	do("fault status 2", "broker 2 is running\nPARTITION")

	for args, want := range map[string]string{
		"fault lose-answer 4 --api Fetch":              "broker 4 does not run in this process, which has brokers 1",
		"fault lose-answer all --api Fetch --topic tt": `unknown topic "tt"; did you mean t?`,
		"fault lose-answer all --api ShareFetch":       "do not serve ShareFetch",
	} {
		if err := run(t.Context(), strings.Fields(args), io.Discard); cmdutil.ExitCode(err) != 1 || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %s", args, err, want)
		}
	}
}

func TestFaultHitsCommand(t *testing.T) {
	f := startFixtureProcess(t, "--brokers 1 --topic t:1:1")
	fault := func(args string) []string { return strings.Fields("fault " + args + " --admin " + f.Admin) }
	printedBy(t, fault("fail-request all --api Produce --error INVALID_RECORD --partitions t-0 --name n")...)
	if err := run(t.Context(), fault("hits n --times 1 --timeout 1ms"), io.Discard); err == nil || !strings.Contains(err.Error(), "waited 1ms for 1 hit") {
		t.Errorf("before the hit: %v", err)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(f.fields["bootstrap_servers"].(string)), kgo.DefaultProduceTopic("t"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	client.Produce(t.Context(), kgo.StringRecord("v"), nil)
	if got := printedBy(t, fault("hits n --times 1")...); !strings.HasPrefix(got, "1 hit ") {
		t.Errorf("it printed %q", got)
	}
	for _, tc := range []struct {
		path, body string
		status     int
	}{
		{"hits/Produce?at_least=1", "", 200},
		{"hits/Produce?at_least=0", "", 400},
		{"hits/Fetch", "", 404},
		{"hits/n?at_least=2&timeout_ms=0", "", 504},
		{"faults", `{"op":"lose-answer","api":"Produce","partitions":["t-1"]}`, 404},
		{"faults", `{"op":"lose-answer","api":"Produce","partitions":[]}`, 400},
		{"faults", `{"op":"lose-answer","api":"Heartbeat","group":""}`, 400},
		{"faults", `{"op":"clear-requests","name":"n"}`, 200},
		{"hits/n?at_least=2", "", 409},
	} {
		if status, text := (fixtureClient{t, f.Admin}).send(tc.path, tc.body); status != tc.status {
			t.Errorf("%s %s: %d %s, want %d", tc.path, tc.body, status, text, tc.status)
		}
	}
}

func TestTimelineSaysWhichMissesFailATest(t *testing.T) {
	f := fixtureClient{t, startFixtureProcess(t, "--brokers 1").Admin}
	const plain = `{"op":"fail-request","api":"Produce","error":"REQUEST_TIMED_OUT"}`
	if _, text := f.send("faults", plain); !strings.Contains(text, "after the records are appended") || strings.Contains(text, `"warning"`) {
		t.Errorf("the answer is %s", text)
	}
	f.send("faults", `{"op":"lose-answer","api":"Produce","broker":1}`)
	wantFailures := func(n int) {
		t.Helper()
		if _, text := f.send("timeline", ""); strings.Count(text, `"failure":"a fault hit nothing: all brokers`) != n || strings.Count(text, `"failure"`) != n {
			t.Errorf("want %d failures: %s", n, text)
		}
	}
	wantFailures(1)
	f.send("hits/Produce", "") // of the second fault, which may be another test's
	wantFailures(1)
}
