package manual

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestFailover(t *testing.T) {
	c := zktest.StartCluster(t, zktest.Topic("orders", 3, 2)) // 3 partitions with 2 replicas each
	old := c.Leader("orders", 0)
	if err := c.Kill(t.Context(), old); err != nil {
		t.Fatal(err)
	}
	if _, err := c.AwaitLeader(t.Context(), "orders", 0, old); err != nil { // any leader but old
		t.Fatal(err)
	}
}

func TestGoExampleIsTheOneThatRuns(t *testing.T) {
	block := codeBlock.FindStringSubmatch(Read(t, "docs/go-tests.md"))
	if block[1] != "go" || !strings.Contains(Read(t, "internal/tests/manual/example_test.go"), block[2]) {
		t.Errorf("this file lacks the page's example:\n%s", block[0])
	}
}
