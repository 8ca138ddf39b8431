// Package program drives the zkcontroller binary from outside, for the tests with Apache's
// servers and those with containers.
package program

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// Path is the program under test. Main sets it.
var Path string

// Main is the body of TestMain.
func Main(m *testing.M) { os.Exit(testenv.RunWithProgram(m, &Path)) }

// Start starts a command of the program in the background.
func Start(t *testing.T, name string, args ...string) *testenv.Process {
	t.Helper()
	return testenv.Start(t, name, exec.Command(Path, args...))
}

// Run runs a one-shot command and returns its output and exit code.
func Run(t *testing.T, args ...string) (string, int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, Path, args...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil && cmd.ProcessState == nil {
		t.Fatalf("run zkcontroller: %v", err)
	}
	if code := cmd.ProcessState.ExitCode(); code != 0 {
		return string(out) + stderr.String(), code
	}
	return string(out), 0
}

// Must is Run for a command that has to succeed.
func Must(t *testing.T, args ...string) string {
	t.Helper()
	out, code := Run(t, args...)
	if code != 0 {
		t.Fatalf("zkcontroller %s: exit code %d\n%s", strings.Join(args, " "), code, out)
	}
	return out
}
