package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// SIGQUIT ends a Go program in the same way as a panic.
func TestUnitRestartsRunAfterACrash(t *testing.T) {
	unit, err := os.ReadFile(filepath.Join(testenv.Root(), "deploy", "zkcontroller.service"))
	if err != nil {
		t.Fatal(err)
	}
	values := func(key string) (all []string) {
		for _, m := range regexp.MustCompile(`(?m)^`+key+`=(.*)$`).FindAllStringSubmatch(string(unit), -1) {
			all = append(all, strings.Fields(m[1])...)
		}
		return all
	}
	if got := values("LimitCORE"); !slices.Equal(got, []string{"0"}) {
		t.Errorf("LimitCORE is %q, so a crash may store the passwords", got)
	}
	cmd := testenv.Command(t.Context(), installed(t), "run", "--broker-id=77", emptyZooKeeper(t))
	cmd.Dir, cmd.Env = t.TempDir(), values("Environment") // the folder takes any core dump
	out := serveAsProcess(t, cmd)
	testenv.Eventually(t, "the first line of the log", func() bool { return out.String() != "" })
	if err := cmd.Process.Signal(syscall.SIGQUIT); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait()
	if !strings.Contains(out.String(), "goroutine ") {
		t.Errorf("run has not crashed:\n%s", out)
	}
	if code := strconv.Itoa(cmd.ProcessState.ExitCode()); slices.Contains(values("RestartPreventExitStatus"), code) {
		t.Errorf("a crash exits with %s, after which systemd does not restart run", code)
	}
}
