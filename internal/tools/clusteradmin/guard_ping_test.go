package clusteradmin

import (
	"context"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/base/testhook"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// pinged is an admin whose brokers give fixed replies. One with ErrNoAnswer hangs first.
type pinged struct {
	ByZnode
	replies [3]error // of brokers 1 to 3
}

func (a pinged) pings(context.Context) (pings []ping, _ error) {
	for i, reply := range a.replies {
		pings = append(pings, ping{kafka.BrokerID(i + 1), func(ctx context.Context) error {
			if reply == brokermeta.ErrNoAnswer {
				ctx, cancel := context.WithTimeout(ctx, askTimeout)
				defer cancel()
				<-ctx.Done()
			}
			return reply
		}})
	}
	return pings, nil
}

func TestSilentBrokerIsNotLive(t *testing.T) {
	dead, hangs, needsLogin := brokermeta.ErrUnreachable, brokermeta.ErrNoAnswer, brokermeta.ErrNoListener
	for name, c := range map[string]struct {
		replies        [3]error
		target         idList // of a partition on brokers 1 and 2
		refused, waits bool
	}{
		"it keeps a dead one":           {[3]error{dead}, idList{1}, true, false},
		"it keeps one that hangs":       {[3]error{hangs}, idList{1}, true, true},
		"both are dead":                 {[3]error{dead, dead}, idList{1}, true, false},
		"the others need a login":       {[3]error{dead, needsLogin, needsLogin}, idList{1}, true, false},
		"only the keeper needs a login": {[3]error{needsLogin}, idList{1}, false, false},
		"no broker can be reached":      {[3]error{dead, dead, dead}, idList{1}, false, false},
		"a firewall drops everything":   {[3]error{hangs, hangs, hangs}, idList{1}, false, true},
		"it leaves a dead one":          {[3]error{dead}, idList{2}, false, false},
		"it leaves one that hangs":      {[3]error{hangs}, idList{2}, false, false},
		"it copies first":               {[3]error{hangs, hangs, hangs}, idList{1, 3}, false, false},
		"it only reorders":              {[3]error{hangs, hangs, hangs}, idList{2, 1}, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := treetest.Large(3, 0)
				b.Topic("t", idList{1, 2})
				admin, start := pinged{ByZnode{Store: adminzk.ReadOnly{Reader: b.Tree}}, c.replies}, time.Now()
				_, err := guardMoves(t.Context(), admin, moveTo(0, c.target...))
				if (err != nil) != c.refused || c.refused && errkind.Of(err) != errkind.Refused {
					t.Errorf("got %v, want refused=%v", err, c.refused)
				}
				if waited := time.Since(start); (waited > 0) != c.waits {
					t.Errorf("it has waited for %v", waited)
				}
			})
		})
	}
}

func TestEachPartitionNeedsAKeeperThatAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := treetest.Large(3, 0)
		b.Topic("t", idList{1, 2}, idList{1, 2})
		admin := pinged{ByZnode{Store: adminzk.ReadOnly{Reader: b.Tree}}, [3]error{nil, brokermeta.ErrNoAnswer}}
		c, err := guardMoves(t.Context(), admin, slices.Concat(moveTo(0, 1), moveTo(1, 2)))
		if errkind.Of(err) != errkind.Refused || len(c.Refusals) != 2 {
			t.Fatalf("got %v and %v, want a refusal", c.Refusals, err)
		}
		if first, second := c.Refusals[0].Error, c.Refusals[1].Error; !strings.Contains(first, "another partition") || !strings.Contains(second, "none answers") {
			t.Errorf("got %q and %q; only t-1 is in danger", first, second)
		}
	})
}

func TestKeepersThatCannotBeAskedAreNoted(t *testing.T) {
	dead, hangs, needsLogin := brokermeta.ErrUnreachable, brokermeta.ErrNoAnswer, brokermeta.ErrNoListener
	for name, c := range map[string]struct {
		replies [3]error
		target  idList // of t-1, which is on brokers 1 and 2
		noted   bool
	}{
		"all answer":               {[3]error{}, idList{1}, false},
		"only the keeper answers":  {[3]error{nil, hangs, dead}, idList{1}, false},
		"all hang":                 {[3]error{hangs, hangs, hangs}, idList{1}, true},
		"none can be reached":      {[3]error{dead, dead, dead}, idList{1}, true},
		"the keeper needs a login": {[3]error{needsLogin}, idList{1}, true},
		"it copies first":          {[3]error{hangs, hangs, hangs}, idList{1, 3}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := treetest.Large(3, 0)
				b.Topic("t", idList{1, 2}, idList{1, 2})
				admin := pinged{ByZnode{Store: adminzk.ReadOnly{Reader: b.Tree}}, c.replies}
				batches := [][]zkpaths.Reassignment{moveTo(0, 2, 1), moveTo(1, c.target...)}
				for _, plan := range [][][]zkpaths.Reassignment{batches, {slices.Concat(batches...)}} {
					change, err := PrepareBatches(t.Context(), admin, plan, false, NoThrottle)
					if noted := strings.Contains(strings.Join(change.Notes, " "), "not checked"); err != nil || noted != c.noted {
						t.Errorf("%d batches: got %q, %v; want noted=%v", len(plan), change.Notes, err, c.noted)
					}
				}
			})
		})
	}
}

func TestHostThatReachesNoBrokerDoesNotWaitForEachBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer testhook.Redirect(func(ctx context.Context, _, _ string) (net.Conn, error) {
			<-ctx.Done() // a firewall drops the packets
			return nil, ctx.Err()
		})()
		b := treetest.Large(3, 0)
		b.Topic("t", idList{1, 2})
		admin := ByZnode{Store: adminzk.ReadOnly{Reader: b.Tree}, Timeout: time.Minute, Silence: new(Silence)}
		waits := func() bool {
			start := time.Now()
			if _, err := guardMoves(t.Context(), admin, moveTo(0, 1)); err != nil {
				t.Fatal(err)
			}
			return time.Since(start) > 0
		}
		if first, second, third := waits(), waits(), waits(); !first || !second || third {
			t.Errorf("the checks wait: %t, %t and %t", first, second, third)
		}
		start := time.Now()
		if admin.kafkaBrokers(t.Context())(); time.Since(start) > 0 {
			t.Error("the question for their releases waits")
		}
		time.Sleep(time.Minute)
		if !waits() {
			t.Error("the brokers are never asked again")
		}
	})
}
