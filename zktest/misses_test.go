package zktest_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// wantEnd ends a test, and checks how it has failed ("" for not at all) and how many warnings it has got.
func wantEnd(t *testing.T, inner *loggingTest, failure string, warnings int) {
	t.Helper()
	log := inner.end()
	if inner.Failed() != (failure != "") || !strings.Contains(inner.failure, failure) {
		t.Errorf("the failure is %q, want %q", inner.failure, failure)
	}
	if got := strings.Count(log, "zktest: warning: "); got != warnings {
		t.Errorf("%d warnings, want %d:\n%s", got, warnings, log)
	}
}

// The inner test is a user's: its producer sends one record, and the topic must hold one.
func TestProducerThatDuplicatesCannotPass(t *testing.T) {
	loseAnswerOf := func(client string) func(*zktest.Cluster) error {
		return func(c *zktest.Cluster) error { return c.LoseAnswers(zktest.Requests{API: "Produce", ClientID: client}) }
	}
	timeOut := func(c *zktest.Cluster) error {
		return c.FailRequests(zktest.Requests{API: "Produce"}, "REQUEST_TIMED_OUT")
	}
	onlyTheError := func(c *zktest.Cluster) error {
		return c.FailRequests(zktest.Requests{API: "Produce", NotApplied: true}, "REQUEST_TIMED_OUT")
	}
	for name, tc := range map[string]struct {
		fault      func(*zktest.Cluster) error
		idempotent bool
		failure    string
	}{
		"right client id": {loseAnswerOf("shop"), false, "2 copies"},
		"wrong client id": {loseAnswerOf("shp"), false, `zktest: a fault hit nothing: all brokers: the next Produce request of client "shp" is carried out, ` +
			`but not answered. While it was set, the brokers saw the client "shop"; no group. The requests that came were Metadata and Produce. ` +
			"If you expect no hit, ask for the fault's hits in the test"},
		"timeout":             {timeOut, false, "2 copies"},
		"timeout, idempotent": {timeOut, true, ""},
		"only the error":      {onlyTheError, false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				inner := newLoggingTest(t)
				c := zktest.StartCluster(inner, zktest.Fixture(), zktest.InMemory(), zktest.Topic("one", 1, 3))
				check(t, tc.fault(c))
				options := []kgo.Opt{kgo.ClientID("shop")}
				if !tc.idempotent {
					options = append(options, kgo.DisableIdempotentWrite())
				}
				check(t, produceOne(t.Context(), c.Client(inner, "", options...)))
				records, err := c.Records(t.Context(), "one")
				check(t, err)
				if len(records) != 1 {
					inner.Error(len(records), " copies")
				}
				wantEnd(t, inner, tc.failure, 0)
			})
		})
	}
}

// A service creates its topic at every start, although it exists.
func TestFaultOnARequestThatFailsByItself(t *testing.T) {
	for injected, failure := range map[string]string{
		"TOPIC_ALREADY_EXISTS": "", // the client gets the error
		"REQUEST_TIMED_OUT":    "to send the error anyway, set applied to false",
	} {
		synctest.Test(t, func(t *testing.T) {
			inner := newLoggingTest(t)
			c := zktest.StartCluster(inner, zktest.Fixture(), zktest.InMemory(), zktest.Topic("one", 1, 3))
			check(t, c.FailRequests(zktest.Requests{API: "CreateTopics"}, injected))
			req := kmsg.NewPtrCreateTopicsRequest()
			req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "one", NumPartitions: 1, ReplicationFactor: 1}}
			resp, err := req.RequestWith(t.Context(), c.Client(inner, ""))
			check(t, err)
			if got := kafka.ErrorCode(resp.Topics[0].ErrorCode); got != kafka.TopicAlreadyExists {
				t.Errorf("with %s, the answer is %s", injected, got)
			}
			wantEnd(t, inner, failure, 0)
		})
	}
}

func TestWhenAMissFailsTheTest(t *testing.T) {
	type body struct {
		*zktest.Cluster
		*loggingTest
		produce func()
	}
	lose := func(b body, which zktest.Requests) { check(b.TB.(*testing.T), b.LoseAnswers(which)) }
	miss, hit := zktest.Requests{API: "EndTxn"}, zktest.Requests{API: "Produce"}
	const fails = "a fault hit nothing: all brokers: the next EndTxn request"
	for name, tc := range map[string]struct {
		run      func(body)
		failure  string
		warnings int
	}{
		"no fault":    {func(b body) { b.ClearRequestFaults() }, "", 0},
		"a miss":      {func(b body) { lose(b, miss) }, fails, 0},
		"cleared":     {func(b body) { lose(b, miss); b.ClearRequestFaults() }, fails, 0},
		"closed":      {func(b body) { lose(b, miss); _ = b.Cluster.Close() }, fails, 0},
		"another hit": {func(b body) { lose(b, miss); lose(b, hit); b.produce() }, "", 1},
		"a partition": {func(b body) { lose(b, zktest.Requests{API: "Produce", Partition: "one-1"}); b.produce() }, "", 1},
		"a skip":      {func(b body) { lose(b, zktest.Requests{API: "Produce", Skip: 1}); b.produce() }, "", 1},
		"a skip, and a plain miss": {func(b body) {
			lose(b, zktest.Requests{API: "Produce", Skip: 1})
			lose(b, miss)
		}, fails, 1},
		"one for each broker": {func(b body) {
			for id := range kafka.BrokerID(3) {
				lose(b, zktest.Requests{API: "EndTxn", Broker: new(id + 1)})
			}
		}, "", 3},
		"set on a goroutine": {func(b body) {
			var wg sync.WaitGroup
			wg.Go(func() { lose(b, miss) })
			wg.Wait()
		}, fails, 0},
		"hit at the teardown":         {func(b body) { lose(b, hit); b.Cleanup(b.produce) }, "", 0},
		"asked for hits":              {func(b body) { lose(b, miss); _, _ = b.Hits("EndTxn") }, "", 0},
		"asked for missed faults":     {func(b body) { lose(b, miss); b.MissedFaults() }, "", 1},
		"skipped":                     {func(b body) { lose(b, miss); b.skipped = true }, "", 1},
		"failed":                      {func(b body) { lose(b, miss); b.Error("its own") }, "its own", 1},
		"failed after it has closed":  {func(b body) { lose(b, miss); _ = b.Cluster.Close(); b.Error("its own") }, "its own", 1},
		"the cluster refused a fault": {func(b body) { lose(b, miss); _ = b.LoseAnswers(zktest.Requests{API: "Prodce"}) }, fails, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				inner := newLoggingTest(t)
				c := zktest.StartCluster(inner, zktest.Fixture(), zktest.InMemory(), zktest.Topic("one", 2, 3))
				client := c.Client(inner, "", kgo.RecordPartitioner(kgo.ManualPartitioner()))
				tc.run(body{c, inner, func() { check(t, produceOne(t.Context(), client)) }})
				wantEnd(t, inner, tc.failure, tc.warnings)
			})
		})
	}
}

func TestSharedClusterFailsOnlyTheTestThatSetTheFault(t *testing.T) {
	parent := newLoggingTest(t)
	c := zktest.StartCluster(parent, zktest.Fixture(), zktest.InMemory(), zktest.Brokers(1))
	check(t, c.LoseAnswers(zktest.Requests{API: "EndTxn", Name: "set-up"}))
	for _, name := range []string{"asks", "first", "second"} {
		t.Run(name, func(t *testing.T) {
			inner := newLoggingTest(t)
			c.WarnOfMissedFaults(inner)
			check(t, c.LoseAnswers(zktest.Requests{API: "EndTxn", Name: name}))
			if name == "asks" {
				c.MissedFaults()
				wantEnd(t, inner, "", 1)
				return
			}
			check(t, c.Reset(t.Context())) // makes the cluster forget its faults
			wantEnd(t, inner, "("+name+")", 0)
		})
	}
	wantEnd(t, parent, "", 1)
}

// together runs tests at the same time. All have begun before any body runs, and none ends before all bodies have.
// Unlike t.Parallel, it does not depend on -parallel. It returns the tests, which the caller must end.
func together(t *testing.T, c *zktest.Cluster, bodies ...func()) []*loggingTest {
	tests := make([]*loggingTest, len(bodies))
	var begun, done sync.WaitGroup
	begun.Add(len(bodies))
	for i, body := range bodies {
		done.Go(func() {
			t.Run(fmt.Sprint(i), func(t *testing.T) {
				tests[i] = newLoggingTest(t)
				c.WarnOfMissedFaults(tests[i])
				begun.Done()
				begun.Wait()
				body()
			})
		})
	}
	done.Wait()
	return tests
}

func TestParallelTestsDoNotBlameEachOther(t *testing.T) {
	c, err := zktest.NewCluster(context.Background(), zktest.Fixture(), zktest.InMemory(), zktest.Brokers(1), zktest.Topic("one", 1, 1))
	check(t, err)
	t.Cleanup(func() { check(t, c.Close()) })
	client := c.Client(t, "")
	lose := func(api string) {
		if err := c.LoseAnswers(zktest.Requests{API: api}); err != nil {
			t.Error(err)
		}
	}
	miss := func() { lose("EndTxn") }
	hit := func() {
		lose("Produce")
		if err := produceOne(t.Context(), client); err != nil {
			t.Error(err)
		}
	}
	tests := together(t, c, func() {}, miss, hit, func() { c.MissedFaults() })
	for i, failure := range []string{"", "EndTxn", "", ""} {
		wantEnd(t, tests[i], failure, 0)
	}

	// One test's question about its hits excuses no other.
	set := make(chan struct{})
	tests = together(t, c, func() { miss(); close(set) }, func() {
		<-set
		lose("TxnOffsetCommit")
		if hits, err := c.Hits("TxnOffsetCommit"); hits != 0 || err != nil {
			t.Errorf("%d hits, error %v", hits, err)
		}
	})
	wantEnd(t, tests[0], "EndTxn", 0)
	wantEnd(t, tests[1], "", 0)

	// Nobody can tell whose fault has hit, so it may be that of the test with the miss.
	tests = together(t, c, miss, func() {
		var wg sync.WaitGroup
		wg.Go(hit)
		wg.Wait()
	})
	wantEnd(t, tests[0], "", 1)
	wantEnd(t, tests[1], "", 0)

	// A parallel test that has not called WarnOfMissedFaults sets a fault.
	tests = together(t, c, func() { t.Run("stranger", func(*testing.T) { miss() }) })
	wantEnd(t, tests[0], "", 1)
}
