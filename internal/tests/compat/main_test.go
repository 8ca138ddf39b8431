package compat

import (
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

var (
	record = flag.String("record", "", "record -tree as the release of this name")
	tree   = flag.String("tree", "../../..", "checkout from which to build zkcontroller")
)

// binary returns the path of zkcontroller, which it builds on first use.
var binary func() (string, error)

func TestMain(m *testing.M) {
	flag.Parse()
	if *record != "" {
		if err := recordAPI(); err != nil {
			log.Fatal(err)
		}
	}
	dir, err := os.MkdirTemp("", "compat")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	binary = sync.OnceValues(func() (string, error) {
		path := filepath.Join(dir, "zkcontroller")
		build := exec.Command("go", "build", "-C", *tree, "-ldflags=-s -w", "-o", path, "./cmd/zkcontroller")
		build.Env = append(os.Environ(), "CGO_ENABLED=0") // as in make build
		if out, err := build.CombinedOutput(); err != nil {
			return "", fmt.Errorf("go build: %w\n%s", err, out)
		}
		// The test cache knows only of files that this process opens.
		_, err := os.ReadDir(filepath.Join(*tree, "cmd", "zkcontroller"))
		return path, err
	})
	m.Run()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// command returns zkcontroller with the given arguments and without the user's ZKC_ variables.
func command(t *testing.T, args string) *exec.Cmd {
	t.Helper()
	if testing.Short() {
		t.Skip("builds the program; run without -short")
	}
	path, err := binary()
	must(t, err)
	cmd := exec.Command(path, strings.Fields(args)...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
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
func start(t *testing.T, args string) {
	t.Helper()
	cmd := command(t, args)
	cmd.Stderr = t.Output()
	must(t, cmd.Start())
	t.Cleanup(func() {
		if err := errors.Join(cmd.Process.Signal(syscall.SIGTERM), cmd.Wait()); err != nil {
			t.Errorf("%s: %v", args, err)
		}
	})
}

func freeAddress(t *testing.T) string {
	t.Helper()
	port, err := testenv.FreePort()
	must(t, err)
	return fmt.Sprintf("127.0.0.1:%d", port)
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

// checkFacts fails for each line of testdata/NAME.txt that is not among the facts.
// A fact may have further words. With -record the facts are added to the file.
func checkFacts(t *testing.T, name string, facts []string) {
	t.Helper()
	path := filepath.Join("testdata", name+".txt")
	text, err := os.ReadFile(path)
	released := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' })
	if *record != "" {
		all := slices.Concat(released, facts)
		slices.Sort(all)
		err = os.WriteFile(path, []byte(strings.Join(slices.Compact(all), "\n")+"\n"), 0o644)
	}
	must(t, err)
	for _, want := range released {
		if !slices.ContainsFunc(facts, func(f string) bool { return f == want || strings.HasPrefix(f, want+" ") }) {
			t.Errorf("%s: no longer true: %s", path, want)
		}
	}
}
