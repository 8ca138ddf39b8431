package compat

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// scratch is a temporary folder for the program and the stand-ins. It is the PATH of child processes.
var scratch string

// standIns replace the programs that the tests give to "dev --". The test binary acts as one when it is called by its name.
var standIns = map[string]func() (exitCode int){
	"true":  func() int { return 0 },
	"false": func() int { return 1 },
	"printenv": func() int {
		if slices.ContainsFunc(os.Args[1:], func(name string) bool { return os.Getenv(name) == "" }) {
			return 1
		}
		return 0
	},
}

func TestMain(m *testing.M) {
	if standIn := standIns[filepath.Base(os.Args[0])]; standIn != nil {
		os.Exit(standIn())
	}
	self, err := os.Executable()
	if err != nil {
		log.Fatal(err)
	}
	scratch, err = os.MkdirTemp("", "compat")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(scratch)
	for name := range standIns {
		if err := os.Symlink(self, filepath.Join(scratch, name)); err != nil {
			log.Panic(err)
		}
	}
	m.Run()
}

// root returns the top of the checkout. It lists its folders, because the test cache knows only
// of files that this process opens, and would otherwise repeat a result after the product has changed.
var root = sync.OnceValues(func() (string, error) {
	const dir = "../../.."
	return dir, fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() && path != "." && (d.Name()[0] == '.' || d.Name() == "node_modules") {
			return fs.SkipDir // what cannot be read is not compiled either
		}
		return nil
	})
})

// goCommand runs the go command in the checkout, and returns its output.
func goCommand(verb string, args ...string) (string, error) {
	dir, err := root()
	if err != nil {
		return "", err
	}
	// With other flags than those of this binary, everything would be compiled again.
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-trimpath", Value: "true"}) {
		args = append([]string{"-trimpath"}, args...)
	}
	var stderr strings.Builder
	cmd := exec.Command("go", append([]string{verb, "-buildvcs=false"}, args...)...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0") // as in make build
	out, err := cmd.Output()
	if err != nil {
		return string(out), fmt.Errorf("go %s: %w\n%s", verb, err, &stderr)
	}
	return string(out), nil
}

// binary returns the path of zkcontroller, which it builds unless TEST_BINARY names it.
var binary = sync.OnceValues(func() (string, error) {
	if path := os.Getenv("TEST_BINARY"); path != "" {
		_, err := root()
		return path, err
	}
	path := filepath.Join(scratch, "zkcontroller")
	_, err := goCommand("build", "-ldflags=-s -w", "-o", path, "./cmd/zkcontroller")
	return path, err
})

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// command returns zkcontroller with the given arguments and without the user's ZKC_ variables.
func command(t *testing.T, args string) *exec.Cmd {
	t.Helper()
	path, err := binary()
	must(t, err)
	cmd := testenv.Command(context.Background(), path, strings.Fields(args)...)
	cmd.Env = []string{"PATH=" + scratch}
	return cmd
}

// run returns the standard output and the exit code of zkcontroller.
func run(t *testing.T, args string) (string, int) {
	t.Helper()
	cmd := command(t, args)
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		t.Logf("%s: %v: %s", args, err, exit.Stderr)
	} else {
		must(t, err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// start runs a server until the test ends. SIGTERM must end it with exit code 0.
// The writers get a copy of its log, which is complete once the test has ended.
func start(t *testing.T, args string, logs ...io.Writer) {
	t.Helper()
	cmd := command(t, args)
	cmd.Stderr = io.MultiWriter(append(logs, t.Output())...)
	must(t, cmd.Start())
	t.Cleanup(func() {
		if err := errors.Join(cmd.Process.Signal(syscall.SIGTERM), cmd.Wait()); err != nil {
			t.Errorf("%s: %v", args, err)
		}
	})
}

func freeAddress(t *testing.T) string {
	t.Helper()
	return fmt.Sprintf("127.0.0.1:%d", testenv.FreePort(t))
}

// eventually calls try until it succeeds.
func eventually(t *testing.T, try func() error) {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for range time.Tick(20 * time.Millisecond) {
		if err := try(); err == nil || time.Now().After(deadline) {
			must(t, err)
			return
		}
	}
}

// awaitOutput repeats a command until it succeeds and prints want, and returns the output.
func awaitOutput(t *testing.T, args, want string) (out string) {
	t.Helper()
	eventually(t, func() error {
		var code int
		if out, code = run(t, args); code != 0 || !strings.Contains(out, want) {
			return fmt.Errorf("%s: exit code %d; want 0 and %q in:\n%s", args, code, want, out)
		}
		return nil
	})
	return out
}
