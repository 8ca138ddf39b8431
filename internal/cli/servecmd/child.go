package servecmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
)

// These are the shell's exit codes for a command that did not exit normally.
const (
	exitNotRunnable = 126
	exitNotFound    = 127
	exitSignalled   = 128 // plus the signal's number
)

// runChild runs a command with additional environment variables and forwards signals to it.
// The returned error carries its exit status.
func runChild(cmd *cobra.Command, words, variables []string) error {
	signals := make(chan os.Signal, 16)
	pass := append([]os.Signal{syscall.SIGQUIT}, userSignals...)
	if !signal.Ignored(syscall.SIGHUP) { // under nohup, the child must ignore it too
		pass = append(pass, syscall.SIGHUP)
	}
	signal.Notify(signals, pass...)
	defer signal.Stop(signals)
	if router, ok := cmd.Context().Value(cmdutil.RouterKey{}).(*cmdutil.SignalRouter); ok {
		router.Subscribers <- signals
	}
	if err := cmd.Context().Err(); err != nil { // a signal arrived first
		return err
	}
	addSelfToPath()
	child := exec.Command(words[0], words[1:]...)
	child.Env = append(os.Environ(), variables...)
	child.Stdin, child.Stdout, child.Stderr = os.Stdin, cmdutil.Unqueued(cmd.OutOrStdout()), cmdutil.Unqueued(cmd.ErrOrStderr())
	if err := child.Start(); err != nil {
		code := exitNotRunnable
		if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
			code = exitNotFound
		}
		return cmdutil.WithCode(code, fmt.Errorf("run %s: %w; give a program in PATH, or its path", words[0], err))
	}
	ended := make(chan error, 1)
	go func() { ended <- child.Wait() }()
	for {
		select {
		case s := <-signals:
			// A terminal has sent it to the whole group, the command included.
			if s != os.Interrupt || !cmdutil.OnTerminal(os.Stdin) {
				_ = child.Process.Signal(s) // it may have ended just now
			}
		case err := <-ended:
			return childStatus(words[0], child.ProcessState, err)
		}
	}
}

// addSelfToPath appends this program's folder to the PATH if that has no zkcontroller, as
// under go run, so that the command can call the tools.
func addSelfToPath() {
	const name = "zkcontroller"
	if _, err := exec.LookPath(name); err == nil {
		return
	}
	if self, err := os.Executable(); err == nil && strings.TrimSuffix(filepath.Base(self), ".exe") == name && os.Getenv("PATH") != "" {
		os.Setenv("PATH", os.Getenv("PATH")+string(os.PathListSeparator)+filepath.Dir(self))
	}
}

// UnsetDevAdmin keeps a server that runs under dev from opening dev's admin port.
func UnsetDevAdmin(cmd *cobra.Command) {
	if cmd.Annotations[cmdutil.Serving] != "" && os.Getenv(cmdutil.AdminVariable) == os.Getenv(cmdutil.DevAdminVariable) {
		os.Unsetenv(cmdutil.AdminVariable)
	}
}

// childStatus converts a child's exit status to an error that prints no message, or nil.
func childStatus(name string, state *os.ProcessState, err error) error {
	if err == nil {
		return nil
	}
	if state == nil || !errors.As(err, new(*exec.ExitError)) {
		return fmt.Errorf("run %s: %w", name, err)
	}
	if s, ok := state.Sys().(syscall.WaitStatus); ok && s.Signaled() {
		return cmdutil.WithCode(exitSignalled+int(s.Signal()), cmdutil.ErrSilent)
	}
	return cmdutil.WithCode(state.ExitCode(), cmdutil.ErrSilent)
}
