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
)

func TestFaultUsage(t *testing.T) {
	t.Setenv(cmdutil.AdminVariable, "")
	for args, want := range map[string]string{
		"fault":                                "no operation",
		"fault kill":                           "no broker: give its id, as in fault kill 2",
		"fault kill 2":                         "no admin address",
		"fault explode 2":                      `unknown operation "explode"; give one of kill, crash, stop`,
		"fault kill 1 2":                       "takes one broker",
		"fault kill 1,2":                       `"1,2" is not a broker id`,
		"fault kill 2 --partitions t-0":        "--partitions does not apply to fault kill",
		"fault fail-log-dir 2 --partitions=":   "--partitions is empty",
		"fault cut 2":                          "fault cut needs --peer",
		"fault slow 2":                         "needs --delay or --bytes-per-second",
		"broker fault --broker 2":              "no operation: give --op",
		"broker fault --op kill":               "no broker: give --broker",
		"broker fault --broker 2 --op kill":    "no admin address",
		"broker fault --broker 2 --op explode": "unknown operation",

		"fault pause 2 --follower 1 --partitions t-0": "not both",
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
	if p := state.Partitions[0].Partition; p["topic"] != "t" || p["Topic"] != "t" || p["partition"] != 0.0 || p["Partition"] != 0.0 {
		t.Errorf("the partition is named %v", p)
	}

	do("stop", `^broker \d stopped\n$`)
	do("status", `^broker \d is down\n$`)
	f.await("another leader", func() bool { p := f.partition(); return p.leader > 0 && !slices.Contains(p.isr, f.leader) })
	do("start", `^\{\s+"broker": \d,\s+"op": "start"\s+\}\n$`, "-o", "json")
	f.healthy()

	before := f.status(f.leader).BrokerEpoch
	if err := run(t.Context(), []string{"broker", "fault", "--broker", id, "--op", "restart"}, io.Discard); cmdutil.ExitCode(err) != 1 {
		t.Errorf("the released restart of a broker that is up: %v", err)
	}
	do("restart", `^broker \d restarted\n$`)
	f.await("another broker epoch", func() bool { return f.status(f.leader).BrokerEpoch > before })
	do("kill", `^broker \d killed\n$`)
	do("restart", `^broker \d restarted\n$`)
	f.healthy()
}
