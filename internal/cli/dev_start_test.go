package cli

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func TestServersInATerminalWithDevsVariables(t *testing.T) {
	t.Setenv(cmdutil.AdminVariable, "")
	first, end := runDev(t, "--brokers", "1", "--topic", "first")
	defer end()
	for first.Scan() && !strings.HasPrefix(first.Text(), "Ready in ") {
		exportAsPrinted(t, first.Text())
	}
	taken := os.Getenv(cmdutil.AdminVariable)
	znodes := func() string {
		return printedBy(t, "zk", "stat", "/brokers/ids") + printedBy(t, "zk", "get", "/controller_epoch") + printedBy(t, "topics", "list")
	}
	before := znodes()

	second, endSecond := runDev(t, "--brokers", "2", "--topic", "second")
	defer endSecond()
	zk := nextMatch(t, second, `^ZooKeeper +(\S+)`)
	admin := nextMatch(t, second, `^Admin +(\S+)`)
	nextMatch(t, second, "^Ready in ")
	printedBy(t, "fault", "status", "2", "--admin", admin)
	if got := printedBy(t, "topics", "list", "--zookeeper", zk); got != "second\n" {
		t.Errorf("the second cluster has the topics %q", got)
	}
	if after := znodes(); after != before {
		t.Errorf("the first cluster changed from\n%s to\n%s", before, after)
	}

	for line, want := range map[string]string{
		"dev --admin " + taken:    "give --admin 0",
		"run --set broker.id=900": "unset ZKC_ADMIN",
		"broker --ids 7":          "unset ZKC_ADMIN",
	} {
		err := run(t.Context(), strings.Fields(line), io.Discard)
		if cmdutil.ExitCode(err) != 1 || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", line, err, want)
		}
	}
}

func TestServersLeaveOtherFilesAlone(t *testing.T) {
	const properties = "broker.id=1\n"
	file := filepath.Join(t.TempDir(), "s.properties")
	if err := os.WriteFile(file, []byte(properties), 0o600); err != nil {
		t.Fatal(err)
	}
	lines, end := runDev(t, "--brokers", "1")
	defer end()
	zk := nextMatch(t, lines, `^ZooKeeper +(\S+)`)
	nextMatch(t, lines, "^Ready in ")
	for _, args := range [][]string{
		{"dev", "--event-log", file, "--", "true"},
		{"run", "--event-log", file, "--zookeeper", zk, "--set", "broker.id=900"},
		{"broker", "--event-log", file, "--zookeeper", zk, "--ids", "7"},
	} {
		err := run(t.Context(), args, io.Discard)
		if got, _ := os.ReadFile(file); cmdutil.ExitCode(err) != 2 || !strings.Contains(err.Error(), "is not an event log") || string(got) != properties {
			t.Fatalf("%s: %v; the file has %d bytes", args[0], err, len(got))
		}
	}
}

func TestDevWarnsOfUnusedKeysInItsOwnStyle(t *testing.T) {
	file := filepath.Join(t.TempDir(), "s.properties")
	if err := os.WriteFile(file, []byte("my.plug.in=1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := testenv.Command(t.Context(), installed(t), "dev", "--brokers", "1", "--config", file, "--", "true").CombinedOutput()
	if err != nil || !regexp.MustCompile(`^\d\d:\d\d:\d\d  warning: .*my\.plug\.in`).Match(out) {
		t.Errorf("%v: %s", err, out)
	}
}

func TestEventsMayJoinALogOnStandardOutput(t *testing.T) {
	cmd := testenv.Command(t.Context(), "sh", "-c", `{ echo earlier; "$0" dev --brokers 1 --event-log /dev/stdout -- true; } >>out`, installed(t))
	cmd.Dir = t.TempDir()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}
