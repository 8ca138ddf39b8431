package manual

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"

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

func TestAcks(t *testing.T) {
	for acks, lost := range map[kgo.Acks]int{kgo.LeaderAck(): 1, kgo.AllISRAcks(): 0} {
		synctest.Test(t, func(t *testing.T) {
			c := zktest.StartCluster(t, zktest.Fixture(), zktest.InMemory(), zktest.Topic("orders", 1, 2))
			producer := c.Client(t, "", kgo.RequiredAcks(acks), kgo.DisableIdempotentWrite())
			p, _ := c.Partition("orders", 0)
			leader, follower := p.ISR[0], p.ISR[1]
			check(t, c.Pause(t.Context(), follower))
			check(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
			check(t, c.Kill(t.Context(), leader))
			check(t, c.Start(t.Context(), leader))
			if losses, err := c.LostRecords(t.Context()); err != nil || len(losses) != lost {
				t.Errorf("acks %v: lost %+v, error %v", acks, losses, err)
			}
		})
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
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
	if examples < 5 {
		t.Errorf("the page has %d examples, want the first one, that on lost records, and one for each client", examples)
	}
}
