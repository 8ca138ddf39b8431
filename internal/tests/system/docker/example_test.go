package docker

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// TestGoExample runs examples/testcontainers as its reader would: in a copy whose module points to the checkout.
func TestGoExample(t *testing.T) {
	t.Parallel()
	image, dir := zooKeeperImage(t), t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(testenv.Root(), "examples", "testcontainers"))); err != nil {
		t.Fatal(err)
	}
	run := func(args ...string) string {
		cmd := testenv.Command(t.Context(), "go", args...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "ZOOKEEPER_IMAGE="+image)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("go %v: %v\n%s", args, err, out)
		}
		return string(out)
	}
	run("mod", "edit", "-replace", "github.com/zkcontroller/zkcontroller="+testenv.Root())
	contains(t, "the example's output", run("test", "-vet=off", "-count=1", "-v", "."), "--- PASS: TestReassignment")
}
