package zktest_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestWaitForReadingNamesMissingTopics(t *testing.T) {
	const named = `the topic "refunds" did not exist when a client asked for it; create topics before the consumer starts`
	askFor := func(ctx context.Context, t *testing.T, c *zktest.Cluster, clientID, topic string) {
		_, err := kadm.NewClient(c.Client(t, "", kgo.ClientID(clientID))).Metadata(ctx, topic)
		check(t, err)
	}
	for name, test := range map[string]func(context.Context, *testing.T, *zktest.Cluster){
		// librdkafka joins no group until it has found a topic.
		"without members, also once the topic exists, until a reset": func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
			askFor(ctx, t, c, "shop", "refunds")
			wantError(t, c.AwaitReading(briefly(t), "billing", 0), named)
			check(t, c.CreateTopic(ctx, "refunds", 1, 3))
			wantError(t, c.AwaitReading(briefly(t), "billing", 0), named)
			check(t, c.Reset(ctx))
			if err := c.AwaitReading(briefly(t), "billing", 0); err == nil || strings.Contains(err.Error(), "refunds") {
				t.Errorf("after a reset: %v", err)
			}
		},
		"only those of the members": func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
			askFor(ctx, t, c, "other", "audit")
			joinBilling(t, c, "shop").AddConsumeTopics("refunds")
			check(t, c.AwaitReading(ctx, "billing", 1))
			wantError(t, c.AwaitReading(briefly(t), "billing", 2), named)
			wantError(t, c.AwaitCommitted(briefly(t), "billing", "refunds"), named)
		},
		"not one that the group has found since": func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
			askFor(ctx, t, c, "shop", "refunds")
			check(t, c.CreateTopic(ctx, "refunds", 1, 3))
			joinBilling(t, c, "shop").AddConsumeTopics("refunds")
			time.Sleep(time.Minute)
			if err := c.AwaitReading(briefly(t), "billing", 2); err == nil || strings.Contains(err.Error(), "refunds") {
				t.Errorf("got %v", err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) { withConsumerProtocol(t, test) })
	}
}
