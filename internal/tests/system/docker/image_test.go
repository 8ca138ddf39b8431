package docker

import (
	"context"
	"fmt"
	"os"
	"sync"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// testImage is a name that spares the user's own image.
var testImage = fmt.Sprintf("zkcontroller-test-%d", os.Getpid())

var prebuilt struct {
	once  sync.Once
	tried bool
	err   error
}

func TestMain(m *testing.M) {
	code := testenv.RunWithProgram(m, &program.Path)
	if prebuilt.tried {
		removeImage(testImage)
	}
	os.Exit(code)
}

// buildImage builds the Dockerfile's target "prebuilt" as docs/containers.md says, once for all tests.
func buildImage(t *testing.T) (image string) {
	t.Helper()
	requireDocker(t, "sh", "make")
	prebuilt.once.Do(func() {
		prebuilt.tried = true
		build := testenv.Command(context.Background(), "sh", "-c", "make image-binary && docker build --target prebuilt -t "+testImage+" .")
		build.Dir = testenv.Root()
		if out, err := build.CombinedOutput(); err != nil {
			prebuilt.err = fmt.Errorf("build the image: %w\n%s", err, out)
		}
	})
	check(t, prebuilt.err)
	return testImage
}

func removeImage(name string) {
	_ = testenv.Command(context.Background(), "docker", "rmi", "--force", name).Run() // its build may have failed
}
