package brokerport

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
)

func TestManualListsTheRefusedDynamicKeys(t *testing.T) {
	page, err := os.ReadFile("../../../docs/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	_, list, _ := strings.Cut(string(page), "these keys that Kafka can change:")
	list, _, _ = strings.Cut(list, "\n\n")
	var patterns []string
	for _, m := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(list, -1) {
		patterns = append(patterns, m[1])
	}
	used := map[string]bool{}
	for k := range configkeys.All() {
		if !k.Is(configkeys.Dynamic) || k.Security() {
			continue
		}
		i := slices.IndexFunc(patterns, func(pattern string) bool {
			matches, _ := path.Match(pattern, k.Name) // a bad pattern stays unused
			return matches
		})
		listed := i >= 0
		if listed {
			used[patterns[i]] = true
		}
		why := checkBrokerKey(k.Name, k.Default)
		onlyValueIsBad := strings.HasPrefix(why, "configuration "+k.Name+":") // some keys have no default
		if refused := why != "" && !onlyValueIsBad; refused != listed {
			t.Errorf("%s: refused: %t, listed: %t", k.Name, refused, listed)
		}
	}
	for _, pattern := range patterns {
		if !used[pattern] {
			t.Errorf("%s matches no dynamic key", pattern)
		}
	}
}
