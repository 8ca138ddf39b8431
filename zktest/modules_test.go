package zktest_test

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Every module listed here becomes a dependency of the users of this package.
func TestModules(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "-f", "{{with .Module}}{{.Path}}{{end}}", ".").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	got := strings.Fields(string(out))
	slices.Sort(got)
	want := []string{"github.com/go-zookeeper/zk", "github.com/klauspost/compress", "github.com/magiconair/properties", "github.com/pierrec/lz4/v4",
		"github.com/sirupsen/logrus", "github.com/twmb/franz-go", "github.com/twmb/franz-go/pkg/kmsg", "github.com/zkcontroller/zkcontroller",
		"golang.org/x/sync", "golang.org/x/sys", "golang.org/x/text"}
	if d := cmp.Diff(want, slices.Compact(got)); d != "" {
		t.Errorf("modules (-want +got):\n%s", d)
	}
}
