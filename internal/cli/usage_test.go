package cli

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// printedBy returns the output of a command line that must succeed.
func printedBy(t *testing.T, args ...string) string {
	t.Helper()
	var out strings.Builder
	if err := run(t.Context(), args, &out); err != nil {
		t.Fatalf("%q: %v", args, err)
	}
	return out.String()
}

func TestSuggestions(t *testing.T) {
	for args, want := range map[string]string{
		"topics creat --topic x":      `unknown command "creat" for "zkcontroller topics"; did you mean topics create? See zkcontroller topics create --help`,
		"topic list":                  "did you mean topics list?",
		"topics --list":               "did you mean topics list?",
		"topics --topic x --describe": "did you mean topics describe?",
		"topics list --zookeper x":    "did you mean --zookeeper? See zkcontroller topics list --help",
		"doctor usage_test.go":        "give it with --snapshot; see zkcontroller doctor --help",
		"frobnicate":                  `"zkcontroller"; see zkcontroller --help`,
		"dev --frobnicate":            "--frobnicate; see zkcontroller dev --help",
	} {
		err := run(t.Context(), strings.Fields(args), io.Discard)
		if cmdutil.ExitCode(err) != 2 || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %s", args, err, want)
		}
	}
}

func TestVersionFlags(t *testing.T) {
	want := printedBy(t, "version")
	for _, flag := range []string{"--version", "-v"} {
		if got := printedBy(t, flag); got != want {
			t.Errorf("%s: %q, want %q", flag, got, want)
		}
	}
	var v map[string]any
	if err := json.Unmarshal([]byte(printedBy(t, "version", "-o", "json")), &v); err != nil || v["go"] == nil {
		t.Errorf("%v, %v", v, err)
	}
}

func TestCommitOfAnInstalledVersion(t *testing.T) {
	for version, want := range map[string]string{
		"v0.0.0-20260102030405-e694780599a3": "e694780599a3", "v1.2.4-0.20260102030405-e694780599a3+dirty": "e694780599a3",
		"v1.2.3": "", "(devel)": "",
	} {
		if got := versionOfBuild(&debug.BuildInfo{Main: debug.Module{Version: version}}, "").Commit; got != want {
			t.Errorf("%s: %q, want %q", version, got, want)
		}
	}
}

func TestVersionOfASourceArchive(t *testing.T) {
	const commit = "0123456789abcdef0123456789abcdef01234567"
	enclosing := &debug.BuildInfo{Main: debug.Module{Version: "v9.0.0"}, Settings: []debug.BuildSetting{{Key: "vcs.revision", Value: "other"}}}
	for stamp, want := range map[string]buildVersion{
		commit + " 86400 v1.2.3":      {Version: "v1.2.3", Commit: commit},
		commit + " 86400 ":            {Version: "v0.0.0-19700102000000-0123456789ab", Commit: commit},
		commit + " 86400 %(describe)": {Version: "v0.0.0-19700102000000-0123456789ab", Commit: commit}, // an old git
		"$Format:%H %ct$":             {Version: "v9.0.0", Commit: "other"},
	} {
		if got := versionOfBuild(enclosing, stamp); got != want {
			t.Errorf("%s: %+v, want %+v", stamp, got, want)
		}
	}
}

func TestWantsColor(t *testing.T) {
	for _, tc := range []struct {
		noColor, term  string
		terminal, want bool
	}{{"", "xterm", true, true}, {"1", "xterm", true, false}, {"", "dumb", true, false}, {"", "xterm", false, false}} {
		t.Setenv("NO_COLOR", tc.noColor)
		t.Setenv("TERM", tc.term)
		if cmdutil.WantsColor(tc.terminal) != tc.want {
			t.Errorf("%+v", tc)
		}
	}
}

func TestFlagValuesAreCompleted(t *testing.T) {
	for args, want := range map[string]string{
		"fault": "fail-log-dir\t", "fault answer 1 --api": "StopReplica\n", "dev --profile": "3.9\n",
		"status -o": "yaml", "version -o": "json", "run --log-level": "trace\n",
	} {
		if got := printedBy(t, append(strings.Fields("__complete "+args), "")...); !strings.Contains(got, want) {
			t.Errorf("%s: %q lacks %q", args, got, want)
		}
	}
}

func TestFaultAtAWrongPort(t *testing.T) {
	c := zktest.StartCluster(t, zktest.Brokers(1))
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()
	for address, code := range map[string]int{c.Bootstrap()[0]: 3, c.ZooKeeper.Connect(): 3, web.Listener.Addr().String(): 1} {
		err := run(t.Context(), strings.Fields("fault status 1 --admin "+address), io.Discard)
		if cmdutil.ExitCode(err) != code || !strings.Contains(err.Error(), "no --admin port of emulated brokers listens at "+address) {
			t.Errorf("exit code %d: %v", cmdutil.ExitCode(err), err)
		}
	}
}
