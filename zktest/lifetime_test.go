package zktest_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus/hooks/test"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// innerTest is a user's test, whose failure and end the real test can observe.
type innerTest struct {
	testing.TB
	failure  string
	cleanups []func()
}

func (i *innerTest) Cleanup(f func())                  { i.cleanups = append(i.cleanups, f) }
func (i *innerTest) Fatal(args ...any)                 { i.failure = fmt.Sprint(args...); runtime.Goexit() }
func (i *innerTest) Fatalf(format string, args ...any) { i.Fatal(fmt.Sprintf(format, args...)) }

// runInner runs f as a test to its end, and returns the message with which it failed, if any.
func runInner(t *testing.T, f func(testing.TB)) string {
	inner := &innerTest{TB: t}
	var wg sync.WaitGroup
	wg.Go(func() { f(inner) })
	wg.Wait()
	for _, cleanup := range slices.Backward(inner.cleanups) {
		cleanup()
	}
	return inner.failure
}

func mustFail(t *testing.T, want string, f func(testing.TB)) {
	t.Helper()
	if got := runInner(t, f); !strings.Contains(got, want) {
		t.Errorf("the test failed with %q, want %q", got, want)
	}
}

func TestAFailedStartFailsTheTest(t *testing.T) {
	mustFail(t, "needs a cluster", func(t testing.TB) { zktest.StartZooKeeper(t, zktest.Secure()) })
	for _, id := range []kafka.BrokerID{-1, 1000} {
		mustFail(t, fmt.Sprint("broker id ", id), func(t testing.TB) { zktest.StartCluster(t, zktest.BrokerIDs(1, id)) })
	}
}

func TestTheEndOfATestClosesEverything(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var z *zktest.ZooKeeper
		var c *zktest.Cluster
		var client *kgo.Client
		log, hook := test.NewNullLogger()
		if failure := runInner(t, func(t testing.TB) {
			z = zktest.StartZooKeeper(t, zktest.InMemory())
			c = zktest.StartCluster(t, zktest.InMemory(), zktest.Log(log), zktest.Topic("t", 1, 3))
			client = c.Client(t, "")
			check(t, c.Crash(t.Context(), 3)) // leaves timers running
		}); failure != "" {
			t.Fatal(failure)
		}
		for _, z := range []*zktest.ZooKeeper{z, c.ZooKeeper} {
			if _, err := z.Dial(t.Context(), "", ""); err == nil {
				t.Error("ZooKeeper still accepts connections")
			}
		}
		for _, address := range append(c.Bootstrap(), c.Controller()) {
			if _, err := c.DialKafka(t.Context(), "tcp", address); err == nil {
				t.Errorf("%s still accepts connections", address)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := produceTo(ctx, client); !errors.Is(err, kgo.ErrClientClosed) {
			t.Errorf("the client produces with the result %v", err)
		}
		hook.Reset()
		if time.Sleep(time.Hour); hook.LastEntry() != nil {
			t.Errorf("a timer was left: %s", hook.LastEntry().Message)
		}
		check(t, errors.Join(z.Close(), c.Close())) // a second time
		if c.ExpireController() {
			t.Error("ExpireController has found a controller")
		}
	})
}

func TestCloseEndsKafkaConnections(t *testing.T) {
	c := zktest.StartCluster(t, zktest.Brokers(1), zktest.SessionTimeout(longSession))
	var conns []net.Conn
	for _, address := range append(c.Bootstrap(), c.Controller()) {
		conn, err := c.DialKafka(t.Context(), "tcp", address)
		check(t, err)
		defer conn.Close()
		conns = append(conns, conn)
	}
	check(t, c.Close())
	for _, conn := range conns {
		conn.SetDeadline(time.Now().Add(time.Minute))
		if _, err := conn.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the connection to %s is still open: %v", conn.RemoteAddr(), err)
		}
	}
}

func TestTheContextAppliesOnlyToTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, cancel := context.WithCancel(t.Context())
		c, err := zktest.NewCluster(start, zktest.InMemory())
		cancel()
		check(t, err)
		defer c.Close()
		time.Sleep(time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		check(t, c.CreateTopic(ctx, "t", 1, 3))
	})
}

// This is mainly for the race detector.
func TestConcurrentUse(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		var wg sync.WaitGroup
		for id := kafka.BrokerID(1); id <= 3; id++ {
			wg.Go(func() {
				topic := fmt.Sprint("topic-", id)
				err := errors.Join(c.CreateTopic(ctx, topic, 1, 3), c.Pause(ctx, id), c.Resume(ctx, id))
				if _, waitErr := c.AwaitLeader(ctx, topic, 0); err != nil || waitErr != nil || c.ZooKeeper.Dump("/") == "" {
					t.Error(err, waitErr)
				}
			})
		}
		wg.Wait()
	})
}
