package cli

import (
	"encoding/json"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func TestFaultUsage(t *testing.T) {
	t.Setenv(cmdutil.AdminVariable, "")
	for args, want := range map[string]string{
		"fault":                              "no operation",
		"fault kill":                         "no broker: give its id, as in fault kill 2",
		"fault kill 2":                       "no admin address",
		"fault explode 2":                    `unknown operation "explode"; give one of kill, crash, stop`,
		"fault kil 2":                        `unknown operation "kil"; did you mean kill?`,
		"fault fail-reqest all":              "did you mean fail-request?",
		"fault kill 1 2":                     "takes one broker",
		"fault kill 1,2":                     `"1,2" is not a broker id`,
		"fault kill 2 --partitions t-0":      "--partitions does not apply to fault kill",
		"fault fail-log-dir 2 --partitions=": "--partitions is empty",
		"fault cut 2":                        "fault cut needs --peer",
		"fault slow 2":                       "needs --delay or --bytes-per-second",

		"fault pause 2 --follower 1 --partitions t-0": "not both",

		"fault pause 2 --partitions orders":                   `--partitions "orders": give a topic and a partition number`,
		"fault answer 2 --error nope":                         `--error "nope": give`,
		"fault answer 2 --error NONE":                         `--error "NONE": give`,
		"fault answer 2 --error NOT_CONTROLLER --api=":        `--api "": give LeaderAndIsr`,
		"fault answer 2 --error NOT_CONTROLLER --api Produce": `--api "Produce": give LeaderAndIsr`,
		"fault answer 2 --error NOT_CONTROLLER --times -1":    "--times -1: give at least 1",
		"fault answer 2 --error NOT_CONTROLLER --times 0":     "--times 0: give at least 1",
		"fault slow 2 --delay -2s":                            "--delay -2s: give at least 1ms",
		"fault slow 2 --delay 10us":                           "give at least 1ms",
		"fault slow 2 --bytes-per-second 0":                   "--bytes-per-second 0: give a positive rate",
		"fault cut 2 --peer 2":                                "--peer 2: give the id of a broker other than 2",
		"fault cut 2 --peer -1":                               "--peer -1: give",
		"fault pause 2 --follower 2":                          "--follower 2: give the id of a broker other than 2",
		"fault skew 2 --delay -2s":                            "no admin address",
	} {
		err := run(t.Context(), strings.Fields(args), io.Discard)
		if cmdutil.ExitCode(err) != 2 || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %s", args, err, want)
		}
	}
}

func TestFaultStopStartAndRestart(t *testing.T) {
	f := startFaulty(t)
	t.Setenv(cmdutil.AdminVariable, f.c.Admin())
	id := strconv.Itoa(int(f.leader))
	do := func(op, want string, flags ...string) {
		t.Helper()
		if got := printedBy(t, append([]string{"fault", op, id}, flags...)...); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%s printed %q, want %s", op, got, want)
		}
	}
	do("status", `^broker \d is running\nPARTITION .*\nt-0 +\w+ +\d `)
	var state struct {
		Partitions []struct{ Partition map[string]any }
	}
	if err := json.Unmarshal([]byte(printedBy(t, "fault", "status", id, "-o", "json")), &state); err != nil {
		t.Fatal(err)
	}
	if p := state.Partitions[0].Partition; len(p) != 2 || p["topic"] != "t" || p["partition"] != 0.0 {
		t.Errorf("the partition is named %v", p)
	}

	do("stop", `^broker \d stopped\n$`)
	do("status", `^broker \d is down\n$`)
	f.await("another leader", func() bool { p := f.partition(); return p.leader > 0 && !slices.Contains(p.isr, f.leader) })
	do("start", `^\{\s+"broker": \d,\s+"op": "start"\s+\}\n$`, "-o", "json")
	f.healthy()

	before := f.status(f.leader).BrokerEpoch
	if err := run(t.Context(), []string{"fault", "start", id}, io.Discard); cmdutil.ExitCode(err) != 1 {
		t.Errorf("the start of a broker that is up: %v", err)
	}
	do("restart", `^broker \d restarted\n$`)
	f.await("another broker epoch", func() bool { return f.status(f.leader).BrokerEpoch > before })
	do("kill", `^broker \d killed\n$`)
	do("restart", `^broker \d restarted\n$`)
	f.healthy()
}

func TestFaultWarnsOfPartitionsThatItMisses(t *testing.T) {
	f := startFaulty(t)
	t.Setenv(cmdutil.AdminVariable, f.c.Admin())
	path, id := installed(t), strconv.Itoa(int(f.leader))
	for _, tc := range []struct{ line, want string }{
		{"fault slow ID --delay 2s --partitions nope-0", "warning: broker ID has no replica of nope-0; the operation status lists its replicas\n"},
		{"fault pause ID --partitions t-0", "warning: broker ID leads t-0, and this fault acts only where it is a follower\n"},
		{"fault resume ID --partitions t-00", ""},
		{"fault fail-log-dir ID --partitions t-0,t-9", "warning: broker ID has no replica of t-9; the operation status lists its replicas\n"},
	} {
		var stderr strings.Builder
		cmd := testenv.Command(t.Context(), path, strings.Fields(strings.ReplaceAll(tc.line, "ID", id))...)
		cmd.Stderr = &stderr
		if err := cmd.Run(); err != nil || stderr.String() != strings.ReplaceAll(tc.want, "ID", id) {
			t.Errorf("%s: %v, %q", tc.line, err, &stderr)
		}
	}
}

func TestFaultNamesBounceForADeletedRegistration(t *testing.T) {
	lines, end := runDev(t, "--admin", "0")
	defer end()
	exportAsPrinted(t, nextMatch(t, lines, "^  export .*"))
	nextMatch(t, lines, "^Ready in ")
	expect := func(line string, code int, want string) {
		t.Helper()
		var stderr strings.Builder
		err := execute(t.Context(), strings.Fields(line), &cmdutil.Streams{Out: io.Discard, Err: &stderr})
		if cmdutil.ExitCode(err) != code || stderr.String() != want {
			t.Errorf("%s: %v, and %q; want exit code %d, and %q", line, err, &stderr, code, want)
		}
	}
	const advice = ` is up, but /brokers/ids/3 was deleted; run "fault bounce 3" to register it again` + "\n"
	printedBy(t, "zk", "delete", "/brokers/ids/3", "--yes", "--force")
	expect("fault start 3", 1, "zkcontroller: broker 3: start: the broker"+advice)
	expect("fault mend 3", 0, "warning: broker 3"+advice)
	expect("fault heal", 0, "warning: broker 3"+advice)
	expect("fault mend 2", 0, "")

	expect("fault bounce 3", 0, "")
	expect("fault start 3", 1, "zkcontroller: broker 3: start: the broker is up\n")
	for _, fault := range []string{"kill", "cut-zookeeper", "expire-session"} {
		expect("fault "+fault+" 3", 0, "")
		expect("fault heal", 0, "")
	}
}
