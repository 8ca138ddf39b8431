package zktest_test

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func wantTimeline(t *testing.T, c *zktest.Cluster, pattern string) {
	t.Helper()
	if got := strings.Join(c.Timeline(), "\n"); !regexp.MustCompile(`(?s)` + pattern).MatchString(got) {
		t.Errorf("the timeline does not match %s:\n%s", pattern, got)
	}
}

// The controller leaves broker 1 before that broker learns of the fault.
func TestTimelineHasAFaultBeforeItsEffects(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		check(t, c.Kill(ctx, 1))
		if c.Kill(ctx, 1) == nil || c.Kill(ctx, 7) == nil || c.Start(ctx, 2) == nil {
			t.Fatal("a fault was not refused")
		}
		c.ExpireBroker(3)
		wantTimeline(t, c, `^\S+  broker 1 killed\n\S+  controller \d took over\n.*leader 1 -> .*broker 3 lost its ZooKeeper session`)
		if got := strings.Join(c.Timeline(), "\n"); strings.Count(got, "kill") != 1 || strings.Contains(got, "broker 2 start") {
			t.Errorf("refused faults are listed:\n%s", got)
		}
	}, zktest.Topic("t", 3, 3))
}

func TestTimelineHasRebalances(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		client := c.Client(t, "", kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))
		check(t, client.ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr())
		check(t, client.PollFetches(ctx).Err())
		client.LeaveGroup()
		wantTimeline(t, c, `group g: rebalancing \(member \S+ is new.*group g: generation 1 is stable with 1 member\n.*group g: no member is left`)
	}, zktest.Topic("t", 1, 3))
}

// The route of the timeline has the same lines, so this also holds for Python and Java.
func TestTimelineEscapesNamesOnce(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		c.Client(t, "", kgo.ConsumerGroup("a\x1b[2J\nb"), kgo.ConsumeTopics("t"))
		check(t, c.AwaitGroup(ctx, "a\x1b[2J\nb", 1))
		wantTimeline(t, c, regexp.QuoteMeta(`group a\x1b[2J\nb: generation 1`))
	}, zktest.Topic("t", 1, 3))
}

// loggingTest is a user's test whose log the real test can read.
type loggingTest struct {
	innerTest
	log     string
	skipped bool
}

func (l *loggingTest) Failed() bool      { return l.failure != "" }
func (l *loggingTest) Skipped() bool     { return l.skipped }
func (l *loggingTest) Error(args ...any) { l.failure += fmt.Sprint(args...) }
func (l *loggingTest) Log(args ...any)   { l.log += fmt.Sprintln(args...) }

func TestOnlyAFailedTestLogsTheTimeline(t *testing.T) {
	for _, failure := range []string{"", "wrong"} {
		for _, closed := range []bool{false, true} {
			inner := &loggingTest{innerTest: innerTest{TB: t, failure: failure}}
			c := zktest.StartCluster(inner, zktest.InMemory())
			check(t, c.Kill(t.Context(), 2))
			if closed {
				check(t, c.Close())
			}
			for _, cleanup := range slices.Backward(inner.cleanups) {
				cleanup()
			}
			if strings.Contains(inner.log, "broker 2 killed") != inner.Failed() {
				t.Errorf("failure %q, closed %v: the log is %q", failure, closed, inner.log)
			}
		}
	}
}

func TestAwaitISRAfterPause(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		p, _ := c.Partition("t", 0)
		check(t, c.Pause(ctx, p.ISR[2]))
		brief, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if err := c.AwaitISR(brief, "t", 0, p.ISR[:2]...); err == nil || !strings.Contains(err.Error(), "lacked a record for 30s") {
			t.Errorf("without a record: %v", err)
		}
		check(t, c.Client(t, "", kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()).ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr())
		check(t, c.AwaitISR(ctx, "t", 0, p.ISR[:2]...))
		wantTimeline(t, c, `paused replication\n.*t-0: ISR`)
	}, zktest.Topic("t", 1, 3))
}
