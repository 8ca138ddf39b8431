package lockedclients

import (
	"os"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/real"
)

// binary is the program under test.
var binary string

func TestMain(m *testing.M) { os.Exit(real.RunWithProgram(m, &binary)) }
