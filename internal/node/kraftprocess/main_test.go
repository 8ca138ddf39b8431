package kraftprocess

import (
	"os"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// Shell scripts stand in for Java.
func TestMain(m *testing.M) { os.Exit(testenv.RunWithUtilities(m)) }
