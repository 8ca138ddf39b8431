package virtualtime

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestLaggingFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := zktest.StartCluster(t, zktest.Fixture(), zktest.InMemory(), zktest.Topic("orders", 1, 3))
		client := c.Client(t, "") // franz-go, with kgo.Dialer(c.DialKafka)
		check(t, c.Pause(t.Context(), 3))
		// With acks=all, this waits over 10 virtual seconds, until broker 3 has left the ISR.
		check(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		check(t, c.AwaitISR(t.Context(), "orders", 0, 1, 2))
	})
}

// consumerWithARecord returns the only member of the group billing, which has read the record at offset 0.
func consumerWithARecord(t *testing.T) (*zktest.Cluster, *kgo.Client) {
	c := zktest.StartCluster(t, zktest.Fixture(), zktest.InMemory(), zktest.Topic("orders", 1, 3))
	client := c.Client(t, "", kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("billing"))
	check(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	check(t, client.PollFetches(t.Context()).Err())
	return c, client
}

// Without the build tag synctests, this test and the next one hang.
func TestFrozenCoordinator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, client := consumerWithARecord(t)
		coordinator, err := c.Coordinator(t.Context(), "billing")
		check(t, err)
		check(t, c.Freeze(t.Context(), coordinator))
		time.Sleep(90 * time.Second)
		check(t, c.Thaw(t.Context(), coordinator))

		check(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		for len(client.PollFetches(t.Context()).Records()) == 0 { // a poll may report the lost session first
		}
		check(t, c.AwaitGroup(t.Context(), "billing", 1))
	})
}

func TestDelayedCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, client := consumerWithARecord(t)
		check(t, c.DelayRequests(zktest.Requests{API: "OffsetCommit"}, 3*time.Second))
		began := time.Now()
		client.CommitOffsets(t.Context(), client.UncommittedOffsets(), func(*kgo.Client, *kmsg.OffsetCommitRequest, *kmsg.OffsetCommitResponse, error) {})
		check(t, client.CommitUncommittedOffsets(t.Context()))
		check(t, c.AwaitCommit(t.Context(), "billing", "orders", 0, 1))
		if waited := time.Since(began); waited < 3*time.Second {
			t.Errorf("the second commit overtook the first, after %v", waited)
		}
	})
}
