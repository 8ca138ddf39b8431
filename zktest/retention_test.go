package zktest_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestFirstRetentionCheck(t *testing.T) {
	const interval, delay = "log.retention.check.interval.ms", "log.initial.task.delay.ms"
	fixture, often := zktest.Fixture(), zktest.Set(interval, "100")
	for name, tc := range map[string]struct {
		options []zktest.Option
		want    time.Duration // on the virtual clock
	}{
		"no fixture":                {[]zktest.Option{often}, 30 * time.Second},
		"no delay":                  {[]zktest.Option{often, zktest.Set(delay, "0")}, time.Second},
		"fixture":                   {[]zktest.Option{fixture}, 30 * time.Second},
		"fixture with an interval":  {[]zktest.Option{fixture, often}, time.Second},
		"fixture with a longer one": {[]zktest.Option{fixture, zktest.Set(interval, "300000")}, 30 * time.Second},
		"fixture with both keys":    {[]zktest.Option{fixture, often, zktest.Set(delay, "5000")}, 5 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				start, client := time.Now(), c.Client(t, "")
				check(t, client.ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr())
				for deleted := false; !deleted; {
					time.Sleep(time.Second)
					offsets, err := kadm.NewClient(client).ListStartOffsets(ctx, "t")
					check(t, err)
					deleted = offsets["t"][0].Offset == 1
				}
				if got := time.Since(start); got < tc.want || got > tc.want+time.Second {
					t.Errorf("the record was deleted after %v, want %v", got, tc.want)
				}
			}, append(tc.options, zktest.Brokers(1), zktest.TopicWith("t", 1, 1, map[string]string{"retention.ms": "300"}))...)
		})
	}
}
