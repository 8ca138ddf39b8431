package fixedseed_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/zkcontroller/zkcontroller/internal/tests/fixedseed"
)

// failing keeps rapid's report instead of failing the test.
type failing struct {
	*testing.T
	report string
}

func (f *failing) Errorf(format string, args ...any) { f.report += fmt.Sprintf(format, args...) }

func TestFailureLeavesNoFile(t *testing.T) {
	t.Chdir(t.TempDir())
	property := &failing{T: t}
	rapid.Check(property, func(t *rapid.T) { t.Fatal(rapid.Bool().Draw(t, "any")) })
	if !strings.Contains(property.report, "-rapid.seed=") {
		t.Errorf("the report names no seed: %q", property.report)
	}
	if files, err := os.ReadDir("."); err != nil || len(files) > 0 {
		t.Errorf("files are left: %v; error %v", files, err)
	}
}
