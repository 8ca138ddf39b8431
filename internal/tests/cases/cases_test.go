package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const caseDir = "../../../testdata/cases"

// TestFieldCases plays every field case of testdata; one subtest a case.
func TestFieldCases(t *testing.T) {
	files, err := caseFiles([]string{caseDir})
	if err != nil {
		t.Fatal(err)
	}
	if len(files) < 70 {
		t.Fatalf("only %d cases in %s", len(files), caseDir)
	}
	for _, f := range files {
		c, err := readCase(f)
		if err != nil {
			t.Fatal(err)
		}
		t.Run(c.ID, func(t *testing.T) {
			out := play(t.Context(), c)
			for _, why := range out.fails {
				t.Errorf("%s: %s", c.Title, why)
			}
			checkFoundByTools(t, c, out)
			for _, why := range out.skips {
				t.Log(why)
			}
		})
	}
}

// TestRunReport: one line a case and the totals last.
func TestRunReport(t *testing.T) {
	var out strings.Builder
	unplayable := filepath.Join(t.TempDir(), "R-000.json")
	data := `{"id":"R-000","given":{"brokers":[{"id":1,"epoch":5}]},"when":[{"do":"broker-config","broker":1,"config":{"a":"b"}}],"then":{"znodes":{"/nothing":"here"}}}`
	if err := os.WriteFile(unplayable, []byte(data), 0o600); err != nil {
		t.Fatal(err)
	}
	passed, failed, skipped, err := Run(t.Context(), []string{filepath.Join(caseDir, "R-001.json"), unplayable}, &out)
	if err != nil {
		t.Fatal(err)
	}
	if passed != 1 || failed != 0 || skipped != 1 {
		t.Errorf("passed %d, failed %d, skipped %d", passed, failed, skipped)
	}
	want := regexp.MustCompile(`^pass R-001 .*\nskip R-000 .*broker-config.*\n1 passed, 0 failed, 1 skipped\n$`)
	if !want.MatchString(out.String()) {
		t.Errorf("report:\n%s", out.String())
	}
}

// TestExpectationsCanFail: a case whose expectation is turned around fails.
// Each row breaks one expectation of a case that holds.
func TestExpectationsCanFail(t *testing.T) {
	for _, row := range []struct{ file, from, to, says string }{
		{"R-027.json", `\"leader\":-1`, `\"leader\":2`, "expected"},
		{"R-027.json", `"version": 4`, `"version": 5`, "version of"},
		{"R-027.json", `OfflineReplica`, `OnlineReplica`, "state of orders-0/1"},
		{"R-027.json", `"znodes": {`, `"within_ms": -1, "znodes": {`, "within_ms: expected at most -1, it took 0"},
		{"R-025.json", `"leader_epoch": 5, "isr": [1, 2]`, `"leader_epoch": 5, "isr": [2, 1]`, "not sent"},
		{"R-123.json", `-103, -2`, `-103, 0`, "result"},
		// The number of the controller's epoch, which is in every line, is not what the case looks for.
		{"R-079.json", `"says": "3"`, `"says": "4"`, "nothing reported"},
		{"R-153.json", `"broker-down"`, `"isolated-broker"`, "nothing reported"},
		{"R-153.json", `"findings_at_most": 8`, `"findings_at_most": 3`, "expected at most 3"},
		{"R-153.json", `"at_least": 40`, `"at_least": 43`, "expected at least 43"},
		{"R-153.json", `"at_least"`, `"atleast"`, "only the numbers"},
		{"R-153.json", `because_of_3`, `because_of_9`, "expected a number"},
		{"R-074.json", `"warning"`, `"error"`, "expected severity error"},
		{"R-140.json", `"says": "4"`, `"says": "44"`, `the text "44"`},
		{"R-070.json", `"preferred_after": 3`, `"preferred_after": 1`, "preferred_after: expected 1"},
		{"R-141.json", `"says": "my.topic"`, `"says": "yours"`, "nothing reported"},
		{"R-011.json", `"about": "clicks2"`, `"about": "clicks2", "says": "seven"`, "nothing reported"},
	} {
		c := changedCase(t, row.file, row.from, row.to)
		if got := strings.Join(play(t.Context(), c).fails, "\n"); !strings.Contains(got, row.says) {
			t.Errorf("%s with %s: expected a failure that says %q, got %q", row.file, row.to, row.says, got)
		}
	}
}

// The only member of the ISR is down, so the election fails.
func TestFailedElectionsAreCounted(t *testing.T) {
	data, err := os.ReadFile(filepath.Join(caseDir, "R-077.json"))
	if err != nil {
		t.Fatal(err)
	}
	withoutLeader := strings.NewReplacer(`\"leader\":2`, `\"leader\":-1`, `\"isr\":[2]`, `\"isr\":[3]`, `[1,2]`, `[1,3]`)
	file := filepath.Join(t.TempDir(), "R-077.json")
	if err := os.WriteFile(file, []byte(withoutLeader.Replace(string(data))), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := readCase(file)
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(play(t.Context(), c).fails, "\n"); !strings.Contains(got, "election_failures") {
		t.Errorf("the case expects no failed election, but failed only with %q", got)
	}
}

// changedCase reads a case of testdata in whose then a text was replaced.
func changedCase(t *testing.T, file, from, to string) *Case {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(caseDir, file))
	if err != nil {
		t.Fatal(err)
	}
	then := strings.Index(string(data), `"then"`)
	changed := string(data[:then]) + strings.ReplaceAll(string(data[then:]), from, to)
	if changed == string(data) {
		t.Fatalf("%s has no %s to change", file, from)
	}
	f := filepath.Join(t.TempDir(), file)
	if err := os.WriteFile(f, []byte(changed), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := readCase(f)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// TestBadCaseFiles: a file that is no case fails, with its name, the line where it
// can, and the field that nothing reads; the case beside it is played.
func TestBadCaseFiles(t *testing.T) {
	good, err := os.ReadFile(filepath.Join(caseDir, "R-001.json"))
	if err != nil {
		t.Fatal(err)
	}
	step := func(s string) string { return `{"id":"R","when":[` + s + `]}` }
	then := func(s string) string { return `{"id":"R","when":[{"do":"elect","broker":1}],"then":{` + s + `}}` }
	for _, row := range []struct{ data, says string }{
		{"{\n\"id\": \"R-1\",\n oops", "R-000.json:3: not a case file"},
		{step(`{"do":"dance"}`), `R-000.json: not a case file: when[0]: unknown step "dance"`},
		{`{"id":"R-3","when":[]}`, `R-000.json: not a case file: field "when"`},
		{`{"when":[{"do":"elect"}]}`, `field "id" is missing`},
		{`{"id":"R-5","whenever":[]}`, `unknown field "whenever"`},
		{`{"id":7}`, `R-000.json:1: not a case file`},
		{"\n\n\n{\n\"id\":\n7}", `R-000.json:6: not a case file: id: found a JSON number where a string belongs`},
		{"{\"id\":\"R\",\n}", `R-000.json:2: not a case file: invalid character '}' at byte 12`},
		{`{"id":"R","given":{"node":{}},"when":[{"do":"elect"}]}`, `unknown field "node"`},
		{step(`{"do":"set","path":"/a","times":3}`), `when[0]: set does not read the field "times"`},
		{step(`{"do":"repeat","times":3,"event":{"do":"set","pfad":"/a"}}`), `when[0]: event: `},
		{step(`{"do":"expect","znode":{}}`), `unknown field "znode"`},
		{then(`"states":{"moving":[]}`), `states: unknown field "moving"`},
		{then(`"counters":{"offline_partitions":{"at_least":0,"atmost":1}}`), `unknown field "atmost"`},
		{then(`"request_counts":[{"api":"StopReplica"}]`), `needs a number`},
		{then(`"not_sent":[{"api":"StopReplica","at_most":1}]`), `has no field "at_most"`},
		{step(`{"do":"zk","op":"multi","ops":[{"op":"delete","path":"/a","rc":"OK"}]}`), `ops[0]: unknown field "rc"`},
		{step(`{"do":"tool","cmd":"docter"}`), `unknown command "docter"`},
		{then(`"znode":{}`), `unknown field "znode"`},
		{then(`"not_sent":[{"api":"LeaderAndIsr","leeder":1}]`), `then: not_sent[0]: LeaderAndIsr has no field "leeder"`},
		{then(`"sent_counts":[{"match":{"api":"StopReplica","isr":[1]},"count":0}]`), `StopReplica has no field "isr"`},
		{then(`"stat":{"/a":{"verson":1}}`), `unknown field "verson"`},
	} {
		dir := t.TempDir()
		for name, data := range map[string][]byte{"R-000.json": []byte(row.data), "R-001.json": good} {
			if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		var out strings.Builder
		passed, failed, _, err := Run(t.Context(), []string{dir}, &out)
		if err != nil || passed != 1 || failed != 1 || !strings.Contains(out.String(), row.says) {
			t.Errorf("%s: expected a failure that says %q and one case played, got %v:\n%s", row.data, row.says, err, out.String())
		}
	}
	if _, _, _, err := Run(t.Context(), []string{filepath.Join(t.TempDir(), "nothing")}, &strings.Builder{}); err == nil || !strings.Contains(err.Error(), "nothing") {
		t.Errorf("a missing path: got %v", err)
	}
}

// What is expected after a step that was skipped is not called a fault; without
// that step it is one.
func TestExpectationsAfterASkippedStep(t *testing.T) {
	for _, row := range []struct {
		step           string
		fails, skipped int
	}{
		{`{"do":"broker-config","broker":1,"config":{"a":"b"}}`, 0, 2},
		{`{"do":"clock","at_ms":1}`, 1, 0},
	} {
		f := filepath.Join(t.TempDir(), "R-000.json")
		data := `{"id":"R","given":{"brokers":[{"id":1,"epoch":5}]},"when":[{"do":"elect","broker":1},` + row.step + `],"then":{"znodes":{"/nothing":"here"}}}`
		if err := os.WriteFile(f, []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := readCase(f)
		if err != nil {
			t.Fatal(err)
		}
		if out := play(t.Context(), c); len(out.fails) != row.fails || len(out.skips) != row.skipped {
			t.Errorf("%s: %+v", row.step, out)
		}
	}
}

// Generated topics have the leader and the ISR that the step names, and a plan is
// carried out by the controller.
func TestGeneratedTopicsAndPlans(t *testing.T) {
	f := filepath.Join(t.TempDir(), "R-000.json")
	data := `{"id":"R","given":{"brokers":[{"id":1,"epoch":5},{"id":2,"epoch":6},{"id":3,"epoch":7}]},
	 "when":[{"do":"generate-topics","count":1,"name":"t{i}","partitions":1,"replicas":[1,2],"leader":2,"isr":[2]},
	  {"do":"elect","broker":1},
	  {"do":"expect","znodes":{"/brokers/topics/t0/partitions/0/state":"{\"controller_epoch\":3,\"leader\":2,\"version\":1,\"leader_epoch\":0,\"isr\":[2]}"}},
	  {"do":"tool","cmd":"execute","plan":"{\"version\":1,\"partitions\":[{\"topic\":\"t0\",\"partition\":0,\"replicas\":[3]}]}"}],
	 "then":{"states":{"reassigning":["t0-0"]},"result":{"accepted":true}}}`
	if err := os.WriteFile(f, []byte(data), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := readCase(f)
	if err != nil {
		t.Fatal(err)
	}
	if out := play(t.Context(), c); len(out.fails)+len(out.skips) > 0 {
		t.Errorf("%+v", out)
	}
}

// The runner's brokers compare leader epochs and topic ids, and their refusals reach
// the controller: here of a topic that was removed by hand before its term.
func TestBrokersRefuse(t *testing.T) {
	const create = `{"do":"create","path":"/brokers/topics/t","data":"{\"version\":1,\"partitions\":{\"0\":[1]}}"}`
	for ids, code := range map[string]string{"true": "INCONSISTENT_TOPIC_ID", "false": "STALE_CONTROLLER_EPOCH"} {
		var c Case
		data := `{"given":{"brokers":[{"id":1,"epoch":5},{"id":2,"epoch":6}],"config":{"topic_ids":` + ids + `}},
		 "when":[{"do":"elect","broker":1},` + create + `,{"do":"delete","path":"/controller"},
		  {"do":"rmr","path":"/brokers/topics/t"},{"do":"elect","broker":2},` + create + `],
		 "then":{"errors":[{"about":"t-0","says":"` + code + `"}]}}`
		if err := decodeStrict([]byte(data), &c); err != nil {
			t.Fatal(err)
		}
		if out := play(t.Context(), &c); len(out.fails)+len(out.skips) > 0 {
			t.Errorf("%+v", out)
		}
	}
}
