package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// failure runs a command that must fail, and returns the lines of its standard error and its exit code.
func failure(t *testing.T, line string, env ...string) ([]string, int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	defer cancel()
	var stderr strings.Builder
	cmd := testenv.Command(ctx, installed(t), strings.Fields(line)...)
	cmd.Env, cmd.Stderr = append(cmd.Environ(), env...), &stderr
	if err := cmd.Run(); err == nil || ctx.Err() != nil {
		t.Fatalf("%s: error %v:\n%s", line, err, &stderr)
	}
	return strings.Split(strings.TrimSpace(stderr.String()), "\n"), cmd.ProcessState.ExitCode()
}

func TestLastErrorOfAServerIsInItsJSONLog(t *testing.T) {
	t.Parallel()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	taken := " --listen " + ln.Addr().String()
	silent := fmt.Sprintf(" --broker-id 1 --zookeeper %s --set zookeeper.connection.timeout.ms=200", ln.Addr())
	file := testenv.PropertiesFile(t, "zkc.log.format=json")
	for name, c := range map[string]struct {
		line string
		env  []string
	}{
		"run":               {line: "run --log-format json" + silent},
		"broker":            {line: "broker --log-format json" + silent},
		"zookeeper":         {line: "zookeeper --log-format json --log-level error" + taken},
		"dev":               {line: "dev --log-format json" + taken},
		"dashboard":         {line: "dashboard --log-format json" + taken},
		"format in a file":  {line: "zookeeper --config " + file + taken},
		"bad configuration": {line: "run --broker-id many", env: []string{"ZKC_LOG_FORMAT=json"}},
		"unknown flag":      {line: "run --log-format json --unknown"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lines, code := failure(t, c.line, c.env...)
			var last struct {
				Level, Error string
				Code         int `json:"exit_code"`
			}
			for len(lines) > 0 && json.Unmarshal([]byte(lines[0]), &last) == nil {
				lines = lines[1:]
			}
			plain := strings.Join(lines, "\n")
			if last.Level != "error" || last.Code != code || plain != "zkcontroller: "+last.Error {
				t.Errorf("exit code %d; the last line of JSON has %+v, and after it comes:\n%s", code, last, plain)
			}
		})
	}
	for name, line := range map[string]string{
		"text log":       "zookeeper" + taken,
		"flag over file": "zookeeper --log-format text --config " + file + taken,
		"not a server":   "topics list --log-format json --timeout soon",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lines, _ := failure(t, line)
			if text := strings.Join(lines, "\n"); strings.Contains(text, "exiting") {
				t.Errorf("the error is printed twice:\n%s", text)
			}
		})
	}
}

// lastWrite keeps what a reader gets who is far behind when a server ends.
type lastWrite struct{ text string }

func (w *lastWrite) Write(p []byte) (int, error) {
	w.text = string(p)
	return len(p), nil
}

func TestBothLinesOfTheLastErrorAreOneWrite(t *testing.T) {
	t.Parallel()
	var stderr lastWrite
	_ = execute(t.Context(), strings.Fields("run --log-format json --unknown"), &cmdutil.Streams{Out: io.Discard, Err: &stderr})
	if logged, plain, _ := strings.Cut(stderr.text, "\n"); !strings.Contains(logged, `"msg":"exiting"`) || !strings.HasPrefix(plain, "zkcontroller: ") {
		t.Errorf("the last write is %q", stderr.text)
	}
}

func TestLogLevelIsAcceptedAsTheLogPrintsIt(t *testing.T) {
	t.Parallel()
	file := testenv.PropertiesFile(t, "no.such.key=1")
	out, err := testenv.Command(t.Context(), installed(t), "config", "show", "--log-level", "warning", "--config", file).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "level=warning") {
		t.Errorf("error %v:\n%s", err, out)
	}
}
