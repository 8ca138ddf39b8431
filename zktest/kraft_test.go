package zktest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/zktest"
)

// The migration itself needs Java and is tested in internal/tests/system/kraft.
func TestKRaftMigrationErrors(t *testing.T) {
	for want, option := range map[string]zktest.Option{"InMemory": zktest.InMemory(), "3.6 or later": zktest.Release("3.5"), "no Kafka 3.9": zktest.Brokers(1)} {
		if _, err := zktest.NewCluster(t.Context(), option, zktest.KRaftMigration(t.TempDir())); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if err := zktest.StartCluster(t).Migrate(t.Context()); !strings.Contains(fmt.Sprint(err), "zktest.KRaftMigration") {
		t.Errorf("Migrate without the option: %v", err)
	}
}
