package brokernode

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	logtest "github.com/sirupsen/logrus/hooks/test"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/security/tlsconn"
	"github.com/zkcontroller/zkcontroller/internal/tests/nodetest"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// followingEachOther starts three separate brokers, each of which follows the two others.
func followingEachOther(t *testing.T, tune func(*BrokerOptions)) *wireCluster {
	w := overTheWire(t, nodetest.Version(t, "2.6"), 3, tune)
	must(kadm.NewClient(w.client()).CreateTopic(t.Context(), 6, 3, nil, "spread"))
	return w
}

// wantWarningsAfter lets d pass, and compares all warnings so far, as "FOLLOWER->LEADER". Each must name the cause.
func (w *wireCluster) wantWarningsAfter(d time.Duration, cause string, want ...string) {
	w.t.Helper()
	time.Sleep(d)
	var got []string
	for _, e := range w.logged.AllEntries() {
		if !strings.HasPrefix(e.Message, cannotReplicate) {
			continue
		}
		got = append(got, fmt.Sprintf("%v->%v", e.Data["broker"], e.Data["peer"]))
		if line := must(e.String()); !strings.Contains(line, "level=warning") || !strings.Contains(line, cause) {
			w.t.Errorf("want a warning with %q: %s", cause, line)
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		w.t.Errorf("after another %v: warnings %v, want %v", d, got, want)
	}
}

func TestFollowerWarnsAtOnceOfAMissingListener(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := followingEachOther(t, func(p *BrokerOptions) {
			if p.Broker.ID == 3 {
				p.AddListener("INSIDE", "b3", 0)
				p.Broker.InterBrokerListener = "INSIDE"
			}
		})
		w.wantWarningsAfter(2*time.Second, "has no listener INSIDE", "3->1", "3->2")
		w.wantWarningsAfter(2*time.Minute, "has no listener INSIDE", "3->1", "3->2")
	})
}

func TestFollowerWarnsOfAClosedPortAfterTwoSessions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := followingEachOther(t, func(p *BrokerOptions) {
			p.AddListener("INSIDE", fmt.Sprintf("b%d", p.Broker.ID), 0)
			p.Broker.InterBrokerListener = "INSIDE"
			if p.Broker.ID != 3 {
				p.Broker.Endpoints[1].Port = 1 // advertised, but not bound
			}
		})
		w.wantWarningsAfter(2*nodetest.LongSession-2*time.Second, "")
		w.wantWarningsAfter(4*time.Second, "connection refused", "1->2", "2->1", "3->1", "3->2")
		w.wantWarningsAfter(2*time.Minute, "connection refused", "1->2", "2->1", "3->1", "3->2")
	})
}

func TestFollowerDoesNotWarnOfOrdinaryFaults(t *testing.T) {
	for fault, end := range map[string]string{"crash": "start", "kill": "start", "stop": "start", "freeze": "thaw"} {
		t.Run(fault, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := followingEachOther(t, func(p *BrokerOptions) { p.Broker.ControlledShutdown.Disabled = fault != "stop" })
				for id := kafka.BrokerID(1); id <= 3; id++ {
					time.Sleep(10 * time.Second) // the ISRs fill
					w.fault(t.Context(), brokers.FaultRequest{Broker: id, Op: fault})
					w.wantWarningsAfter(2*time.Minute, "")
					w.fault(t.Context(), brokers.FaultRequest{Broker: id, Op: end})
				}
				w.wantWarningsAfter(time.Minute, "")
			})
		})
	}
}

func TestOutageMustLastWithoutABreak(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, logged := logtest.NewNullLogger()
		const backoff = 10 * time.Second
		outages := newLeaderOutages("INSIDE", 6*time.Second, backoff, log)
		leader := kafka.Broker{ID: 1, Endpoints: []kafka.Endpoint{{Listener: "INSIDE"}}}
		fail := func(what string, attempts, wantWarnings int) {
			t.Helper()
			logged.Reset()
			for range attempts {
				outages.note(leader, time.Now(), errors.New("connection refused"))
				time.Sleep(backoff)
			}
			if got := len(logged.AllEntries()); got != wantWarnings {
				t.Errorf("%s: %d warnings, want %d", what, got, wantWarnings)
			}
		}
		fail("over two sessions, but under 30 seconds", 3, 0)
		time.Sleep(time.Minute)
		fail("a second death, with no request in between", 3, 0)
		fail("30 seconds", 1, 1)
		fail("the same outage", 20, 0)
		outages.note(leader, time.Now(), nil)
		fail("a death after a success", 3, 0)
		fail("a second outage", 20, 1)
	})
}

func TestIsOutage(t *testing.T) {
	for name, tc := range map[string]struct {
		err  error
		want bool
	}{
		"a firewall drops packets": {&net.OpError{Op: "dial", Err: context.DeadlineExceeded}, true},
		"the leader is frozen":     {context.DeadlineExceeded, false},
		"the follower stops":       {&net.OpError{Op: "dial", Err: context.Canceled}, false},
		"TLS fails":                {&tlsconn.Error{}, false},
	} {
		if got := isOutage(fmt.Errorf("leader 1: %w", tc.err)); got != tc.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
