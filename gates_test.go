package zkcontroller_test

import (
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

// drawsASeed matches the functions of math/rand that use its global source, which has a new seed on every run.
var drawsASeed = regexp.MustCompile(`\brand\.(Int|Intn|IntN|Int[36]\w+|Uint\w*|N|Float\d+|Perm|Shuffle)\(`)

// A test that draws its own seed can fail for a fault that has nothing to do with the commit.
func TestSeedsAreFixed(t *testing.T) {
	usesRapid, fixed := map[string]bool{}, map[string]bool{}
	for name, text := range readRepository(t, os.DirFS(".")).texts {
		isTest := strings.HasSuffix(name, "_test.go") || strings.HasPrefix(name, "internal/tests/") && strings.HasSuffix(name, ".go")
		if !isTest || name == "gates_test.go" {
			continue
		}
		if call := drawsASeed.FindString(text); call != "" && strings.Contains(text, `"math/rand`) {
			t.Errorf("%s calls %s); use rand.New with a constant seed", name, call)
		}
		if strings.Contains(text, "rapid.Check(") || strings.Contains(text, "rapid.MakeCheck(") {
			usesRapid[path.Dir(name)] = true
		}
		if strings.Contains(text, `/internal/tests/fixedseed"`) {
			fixed[path.Dir(name)] = true
		}
	}
	if len(usesRapid) == 0 {
		t.Error("no property test was found")
	}
	for dir := range usesRapid {
		if !fixed[dir] {
			t.Errorf("the tests of %s use rapid; import internal/tests/fixedseed in one of them", dir)
		}
	}
}
