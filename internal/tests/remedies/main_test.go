package remedies

import (
	"runtime/debug"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func TestMain(m *testing.M) {
	testenv.ClearSettings()
	// A cluster in virtual time keeps little and allocates much.
	debug.SetGCPercent(400)
	m.Run()
}
