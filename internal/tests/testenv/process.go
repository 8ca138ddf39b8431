package testenv

import (
	"context"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

// Command is like exec.CommandContext, but on Linux the child dies with the test process.
func Command(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.SysProcAttr = dieWithParent()
	return cmd
}

// Process is a child process that is killed when its test ends.
type Process struct {
	Name   string
	Cmd    *exec.Cmd
	Exited <-chan struct{} // closed when Cmd.ProcessState is set

	t   testing.TB
	log string
}

// Start starts cmd. It keeps standard error, and standard output unless cmd redirects it, and
// logs the last lines if the test fails.
func Start(t testing.TB, name string, cmd *exec.Cmd) *Process {
	t.Helper()
	// With a pipe, Wait would also wait for the child's children.
	log, err := os.CreateTemp(t.TempDir(), "output")
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	cmd.Stderr = log
	if cmd.Stdout == nil {
		cmd.Stdout = log
	}
	cmd.SysProcAttr = dieWithParent()
	if err := cmd.Start(); err != nil {
		t.Fatalf("start %s: %v", name, err)
	}
	exited := make(chan struct{})
	go func() {
		_ = cmd.Wait() // callers read ProcessState
		close(exited)
	}()
	p := &Process{Name: name, Cmd: cmd, Exited: exited, t: t, log: log.Name()}
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			lines := strings.Split(p.Output(), "\n")
			t.Logf("the last lines of %s:\n%s", name, strings.Join(lines[max(0, len(lines)-40):], "\n"))
		}
	})
	return p
}

// Output returns what the process has printed so far.
func (p *Process) Output() string {
	text, _ := os.ReadFile(p.log) // it exists until the test has ended
	return string(text)
}

// Printed reports whether the output contains text.
func (p *Process) Printed(text string) bool { return strings.Contains(p.Output(), text) }

// Ended reports whether the process has exited.
func (p *Process) Ended() bool {
	select {
	case <-p.Exited:
		return true
	default:
		return false
	}
}

// Await is like Eventually, but fails at once if the process exits before ok holds.
func (p *Process) Await(what string, ok func() bool) {
	p.t.Helper()
	Eventually(p.t, what, func() bool {
		p.t.Helper()
		ended := p.Ended()
		done := ok()
		if ended && !done {
			p.t.Fatalf("%s: %s has ended: %v", what, p.Name, p.Cmd.ProcessState)
		}
		return done
	})
}

// AwaitMatch waits for output that matches a pattern, and returns the pattern's first group.
func (p *Process) AwaitMatch(pattern string) string {
	p.t.Helper()
	re := regexp.MustCompile(pattern)
	var match []string
	p.Await("output like "+pattern, func() bool {
		match = re.FindStringSubmatch(p.Output())
		return match != nil
	})
	return match[1]
}

// Kill sends SIGKILL and waits until the process is gone.
func (p *Process) Kill() {
	_ = p.Cmd.Process.Kill() // it may have ended
	<-p.Exited
}

// Stop sends SIGTERM, and fails the test unless the process exits with code 0 within the limit.
func (p *Process) Stop(limit time.Duration) {
	p.t.Helper()
	if err := p.Cmd.Process.Signal(syscall.SIGTERM); err != nil {
		p.t.Fatalf("%s had ended: %v", p.Name, err)
	}
	select {
	case <-p.Exited:
	case <-time.After(limit):
		p.t.Fatalf("%s does not stop within %v", p.Name, limit)
	}
	if !p.Cmd.ProcessState.Success() {
		p.t.Fatalf("%s stopped with %v", p.Name, p.Cmd.ProcessState)
	}
}
