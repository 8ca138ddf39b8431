package kafka

import (
	"os/exec"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func TestMain(m *testing.M) { program.Main(m) }

// patience is how long a request may take on a busy machine.
const patience = 2 * time.Minute

func start(t *testing.T, name string, argv ...string) *testenv.Process {
	t.Helper()
	return testenv.Start(t, name, exec.Command(argv[0], argv[1:]...))
}
