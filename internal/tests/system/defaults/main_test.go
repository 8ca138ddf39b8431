package defaults

import (
	"flag"
	"fmt"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
)

var runs = flag.Int("runs", 1, "how often each case runs")

func TestMain(m *testing.M) { program.Main(m) }

// repeat runs a case in as many subtests as the flag -runs says, or else least.
func repeat(t *testing.T, least int, run func(t *testing.T)) {
	for n := range max(least, *runs) {
		t.Run(fmt.Sprint(n+1), run)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
