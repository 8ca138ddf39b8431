package manual

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestFailover(t *testing.T) {
	c := zktest.StartCluster(t, zktest.Fixture(), zktest.Topic("orders", 3, 2)) // 3 partitions with 2 replicas each
	old := c.Leader("orders", 0)
	if err := c.Kill(t.Context(), old); err != nil {
		t.Fatal(err)
	}
	if _, err := c.AwaitLeader(t.Context(), "orders", 0, old); err != nil { // any leader but old
		t.Fatal(err)
	}
}

func TestGoExamplesAreThoseThatRun(t *testing.T) {
	sources := Read(t, "internal/tests/manual/example_test.go")
	for _, client := range []string{"franzgo", "sarama", "kafkago"} {
		sources += Read(t, "examples/virtual-time/"+client+"_test.go")
	}
	examples := 0
	for _, block := range codeBlock.FindAllStringSubmatch(Read(t, "docs/go-tests.md"), -1) {
		if block[1] != "go" {
			continue
		}
		examples++
		if !strings.Contains(sources, block[2]) {
			t.Errorf("no test has the page's example:\n%s", block[0])
		}
	}
	if examples < 4 {
		t.Errorf("the page has %d examples, want the first one and one for each client", examples)
	}
}
