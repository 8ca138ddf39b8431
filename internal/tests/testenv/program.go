package testenv

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// DependOnProgram makes Go's test cache notice a change of the program that TEST_BINARY names. A test that starts
// it through a shell must call this, since the cache sees only the files that the test's own process uses.
func DependOnProgram() { _, _ = os.Stat(os.Getenv("TEST_BINARY")) }

// RunWithProgram sets *path to a zkcontroller binary, runs the tests and returns their
// exit code. It builds the binary unless TEST_BINARY names one.
func RunWithProgram(m *testing.M, path *string) int {
	restoreSignalsForChildren()
	ClearSettings()
	if *path = os.Getenv("TEST_BINARY"); *path != "" {
		return m.Run()
	}
	dir, err := os.MkdirTemp("", "program")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	*path = filepath.Join(dir, "zkcontroller")
	build := exec.Command("go", "build", "-C", Root(), "-o", *path, "./cmd/zkcontroller")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		fmt.Fprintf(os.Stderr, "build the program: %v\n%s", err, out)
		return 1
	}
	return m.Run()
}
