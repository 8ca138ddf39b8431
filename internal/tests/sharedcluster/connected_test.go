package sharedcluster

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/zktest"
)

// The new log passes the consumers' old positions before they fetch again, so that only the leader epoch
// can tell them to go back.
func TestClientsFromBeforeAResetMissNothing(t *testing.T) {
	for _, release := range []string{"3.9", "2.6"} {
		inBubble(t, release, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
			defer cancel()
			s := start(t, zktest.InMemory(), zktest.Release(release))
			producer := s.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
			consumers := []*kgo.Client{s.client(kgo.ConsumeTopics("orders")), s.client(member("billing", "orders")...),
				s.client(append(member("shipping", "orders"), kgo.ServerSideBalancer())...)} // under 2.6 it falls back to the classic protocol
			for round, count := range []int{5, 8, 3} {
				var values []string
				for i := range count {
					values = append(values, fmt.Sprint(round, "-", i))
					check(t, producer.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte(values[i])}).FirstErr())
				}
				for _, c := range consumers {
					mustConsume(ctx, t, c, values)
				}
				check(t, s.Restart(ctx, 2)) // the epoch rises
				check(t, s.Reset(ctx))
			}
		})
	}
}

func mustConsume(ctx context.Context, t *testing.T, c *kgo.Client, values []string) {
	t.Helper()
	missing := slices.Clone(values)
	for len(missing) > 0 {
		fetches := c.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("a consumer never got %v", missing)
		}
		for _, r := range fetches.Records() {
			missing = slices.DeleteFunc(missing, func(v string) bool { return v == string(r.Value) })
		}
	}
}

func TestNoProducerIDComesTwice(t *testing.T) {
	inBubble(t, "3.9", func(t *testing.T) {
		s := start(t, zktest.InMemory())
		seen := map[int64]bool{}
		for range 3 {
			id := s.ask(s.Bootstrap()[0], kmsg.NewPtrInitProducerIDRequest()).(*kmsg.InitProducerIDResponse).ProducerID
			if id < 0 || seen[id] {
				t.Fatalf("got the id %d after %v", id, seen)
			}
			seen[id] = true
			check(t, s.Reset(t.Context()))
		}
	})
}
