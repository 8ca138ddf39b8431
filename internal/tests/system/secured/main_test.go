package secured

import (
	"os"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// binary is the program under test.
var binary string

func TestMain(m *testing.M) { os.Exit(testenv.RunWithProgram(m, &binary)) }
