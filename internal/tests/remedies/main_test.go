package remedies

import (
	"runtime/debug"
	"testing"
)

func TestMain(m *testing.M) {
	// A cluster in virtual time keeps little and allocates much.
	debug.SetGCPercent(400)
	m.Run()
}
