package zktest_test

import (
	"context"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestBrokersAndTheirSessions(t *testing.T) {
	for _, tc := range []struct {
		options []zktest.Option
		ids     []string
		timeout time.Duration
	}{
		{nil, []string{"1", "2", "3"}, 6 * time.Second},
		{[]zktest.Option{zktest.Brokers(4)}, []string{"1", "2", "3", "4"}, 6 * time.Second},
		{[]zktest.Option{zktest.BrokerIDs(7, 0), zktest.SessionTimeout(9 * time.Second)}, []string{"0", "7"}, 9 * time.Second},
	} {
		inBubble(t, time.Minute, func(_ context.Context, t *testing.T, c *zktest.Cluster) {
			if got := c.ZooKeeper.Children("/brokers/ids"); !slices.Equal(got, tc.ids) {
				t.Errorf("brokers %v, want %v", got, tc.ids)
			}
			for _, s := range c.ZooKeeper.Sessions() {
				if len(s.Ephemerals) > 0 && s.Timeout != tc.timeout {
					t.Errorf("the session of %v has the timeout %v, want %v", s.Ephemerals, s.Timeout, tc.timeout)
				}
			}
		}, tc.options...)
	}
}

// A leader that is cut from the controller can shrink its ISR only if it writes to ZooKeeper itself.
// Without records, a paused follower leaves the ISR although nothing is produced.
func TestReleaseDecidesWhoWritesTheISR(t *testing.T) {
	for release, leaderWrites := range map[string]bool{"": true, "2.7-IV1": true, "2.7-IV2": false} {
		options := []zktest.Option{zktest.WithoutRecords(), zktest.Topic("t", 3, 3)}
		if release != "" {
			options = append(options, zktest.Release(release))
		}
		inBubble(t, 5*time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
			p := ledBy(t, c, 2)
			check(t, c.Cut(ctx, 2, 1000))
			check(t, c.Pause(ctx, 3))
			if time.Sleep(time.Minute); inISR(c, p, 3) == leaderWrites {
				t.Errorf("release %q: the ISR has shrunk: %t", release, !leaderWrites)
			}
			check(t, c.Mend(ctx, 2))
			if time.Sleep(time.Minute); inISR(c, p, 3) {
				t.Errorf("release %q: the ISR has not shrunk after Mend", release)
			}
		}, options...)
	}
}

func TestWithoutRecordsServesNoProducersOrGroups(t *testing.T) {
	inBubble(t, 5*time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		client := c.Client(t, "", kgo.DisableIdempotentWrite(), kgo.RecordDeliveryTimeout(5*time.Second), kgo.RequestRetries(0))
		if err := produceTo(ctx, client); err == nil {
			t.Error("a record was accepted")
		}
		find := kmsg.NewPtrFindCoordinatorRequest()
		find.CoordinatorKey = "g"
		for range 2 { // the first would create the offsets topic
			if resp, err := find.RequestWith(ctx, client); err == nil && resp.ErrorCode == 0 {
				t.Errorf("broker %d coordinates a group", resp.NodeID)
			}
			time.Sleep(time.Second)
		}
	}, zktest.WithoutRecords(), zktest.Topic("t", 1, 1))
}

func TestDataDirKeepsTopicsButNoRecords(t *testing.T) {
	dir := zktest.DataDir(t.TempDir())
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		write(ctx, t, c, 0, 1000)
	}, dir, zktest.Brokers(1), zktest.Topic("t", 1, 1))
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		mustServe(t, c, "t", 1)
		mustServe(t, c, "new", 2)
		if got := logBytes(ctx, t, c, 1); got != 0 {
			t.Errorf("the broker has %d bytes of records", got)
		}
	}, dir, zktest.Brokers(1), zktest.Topic("t", 5, 1), zktest.Topic("new", 2, 1))
}

// makeNoise gives ZooKeeper, the controller and a broker something to log.
func makeNoise(ctx context.Context, t *testing.T, c *zktest.Cluster) {
	conn, err := c.ZooKeeper.Dial(ctx, "", "")
	check(t, err)
	answerTo(conn, "GET / HTTP/1.0")
	check(t, c.Kill(ctx, 1))
}

func TestLogReachesAllParts(t *testing.T) {
	logger, hook := test.NewNullLogger()
	inBubble(t, time.Minute, makeNoise, zktest.Log(logger))
	for _, want := range []string{"not ZooKeeper's protocol", "channel to broker", "fault set"} {
		if !slices.ContainsFunc(hook.AllEntries(), func(e *logrus.Entry) bool { return strings.Contains(e.Message, want) }) {
			t.Errorf("no line says %q", want)
		}
	}
}

func TestNothingIsLoggedByDefault(t *testing.T) {
	out, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	check(t, err)
	defer out.Close()
	redirect := func(f *os.File) {
		os.Stderr = f
		log.SetOutput(f)
		logrus.SetOutput(f)
	}
	defer redirect(os.Stderr)
	redirect(out)
	inBubble(t, time.Minute, makeNoise)
	if logged, err := os.ReadFile(out.Name()); err != nil || len(logged) > 0 {
		t.Errorf("%v\n%s", err, logged)
	}
}
