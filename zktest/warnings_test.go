package zktest_test

import (
	"context"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/zktest"
)

// end runs the cleanups, and returns the log.
func (l *loggingTest) end() string {
	for _, cleanup := range slices.Backward(l.cleanups) {
		cleanup()
	}
	return l.log
}

func newLoggingTest(t *testing.T) *loggingTest { return &loggingTest{innerTest: innerTest{TB: t}} }

// billOnce commits one record of topic t in the group billing. Its transaction makes the brokers send requests of their own.
func billOnce(ctx context.Context, t *testing.T, c *zktest.Cluster) {
	client := c.Client(t, "", kgo.ClientID("app"), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("t"), kgo.TransactionalID("checkout"))
	defer client.Close()
	check(t, client.BeginTransaction())
	check(t, client.ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr())
	check(t, client.EndTransaction(ctx, kgo.TryCommit))
	check(t, client.PollFetches(ctx).Err())
}

func TestPassingTestWarnsOfAFaultThatHitNothing(t *testing.T) {
	t.Parallel()
	const saw = `the brokers saw the client "app"; the group "billing"`
	for name, tc := range map[string]struct {
		which   zktest.Requests
		counted bool
		want    string // the end of the only warning
	}{
		"group":              {zktest.Requests{API: "JoinGroup", Group: "biling"}, false, `"biling" waits 1ms. While it was set, ` + saw},
		"client":             {zktest.Requests{API: "Produce", ClientID: "ap"}, false, saw},
		"transactional id":   {zktest.Requests{API: "EndTxn", TransactionalID: "chekout"}, false, saw + `; the transactional id "checkout"`},
		"a broker's id":      {zktest.Requests{API: "Produce", ClientID: "broker-7-quotes"}, false, "give the client another client.id"},
		"never sent":         {zktest.Requests{API: "DeleteGroups", Group: "billing"}, false, saw},
		"expected to miss":   {zktest.Requests{API: "DeleteGroups", Group: "billing"}, true, ""},
		"counted, with typo": {zktest.Requests{API: "DeleteGroups", Group: "biling"}, true, saw},
		"hit":                {zktest.Requests{API: "JoinGroup", Group: "billing"}, false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				inner := newLoggingTest(t)
				c := zktest.StartCluster(inner, zktest.InMemory(), zktest.Fixture(), zktest.Topic("t", 1, 3))
				check(t, c.DelayRequests(tc.which, time.Millisecond))
				billOnce(t.Context(), t, c)
				check(t, c.Restart(t.Context(), 2))
				check(t, c.Heal(t.Context()))
				if tc.counted {
					mustHaveHits(t, c, tc.which.API, 0)
				}
				c.MissedFaults() // or else a miss would fail the test
				log := inner.end()
				warns := strings.HasPrefix(log, "zktest: warning: a fault hit nothing: ") && strings.Count(log, "\n") == 1
				if warns != (tc.want != "") || !strings.HasSuffix(strings.TrimSpace(log), tc.want) {
					t.Errorf("the log is %q, and should end with %q", log, tc.want)
				}
			})
		})
	}
}

func TestWarningReachesStandardErrorWithoutV(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	check(t, err)
	defer file.Close()
	defer func(stderr *os.File, v string) {
		os.Stderr = stderr
		check(t, flag.Set("test.v", v))
	}(os.Stderr, flag.Lookup("test.v").Value.String())
	os.Stderr = file
	for _, v := range []string{"false", "true"} {
		check(t, flag.Set("test.v", v))
		inner := newLoggingTest(t)
		c := zktest.StartCluster(inner, zktest.InMemory(), zktest.Brokers(1))
		check(t, c.LoseAnswers(zktest.Requests{API: "EndTxn", Name: "v-" + v, Skip: 1}))
		inner.end()
	}
	c, err := zktest.NewCluster(t.Context(), zktest.InMemory(), zktest.Brokers(1))
	check(t, err)
	check(t, c.LoseAnswers(zktest.Requests{API: "EndTxn", Name: "no-test"}))
	check(t, c.Close())

	text, err := os.ReadFile(file.Name())
	check(t, err)
	for part, want := range map[string]int{t.Name(): 1, "(v-false)": 1, "(v-true)": 0, "(no-test)": 1, "no request of any client": 2} {
		if got := strings.Count(string(text), part); got != want {
			t.Errorf("%q appears %d times, want %d:\n%s", part, got, want, text)
		}
	}
}
