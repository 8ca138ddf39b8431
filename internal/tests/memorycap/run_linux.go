package memorycap

import (
	"bytes"
	"os"
	"runtime/debug"
	"slices"
	"syscall"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

const childVariable = "TEST_MEMORY_CAP"

// Run starts the top-level test t again in a child process, which calls test with at most
// limit bytes of writable memory. The test fails if the child does.
func Run(t *testing.T, limit uint64, test func()) {
	t.Helper()
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("the race detector's own memory would count against the cap")
	}
	if os.Getenv(childVariable) == t.Name() {
		if err := syscall.Setrlimit(syscall.RLIMIT_DATA, &syscall.Rlimit{Cur: limit, Max: limit}); err != nil {
			t.Skipf("cannot set RLIMIT_DATA: %v", err)
		}
		test()
		return
	}
	program, err := os.Executable()
	if err != nil {
		t.Skipf("cannot find the test binary: %v", err)
	}
	child := testenv.Command(t.Context(), program, "-test.v", "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), childVariable+"="+t.Name(),
		"GOMAXPROCS=2", // the stacks of threads count too
		"GOGC=",        // so does garbage, which the Makefile's setting lets grow to four times the live heap
	)
	out, err := child.CombinedOutput()
	switch {
	case err == nil && bytes.Contains(out, []byte("--- SKIP: "+t.Name()+" ")):
		t.Skipf("%s", out)
	case err != nil || !bytes.Contains(out, []byte("--- PASS: "+t.Name()+" ")):
		t.Fatalf("with %d MiB: %v\n%.2000s", limit>>20, err, out)
	}
}
