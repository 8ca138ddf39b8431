package elector_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/controller/internal/elector"
	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/rules/registration"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	holderID = 7
	limit    = time.Minute
)

var (
	silent  = logging.Discard(logrus.PanicLevel)
	errLost = errors.New("connection lost")
	noNames = string(zkpaths.EncodeISRNotification(nil))
)

// cluster plays ZooKeeper and Kafka's controller for a Takeover.
type cluster struct {
	t       *testing.T
	attempt *elector.Takeover
	now     time.Time
	steps   []string

	controller         zkpaths.Node
	registration       zkpaths.Node // of the holder
	brokers, deletions []string

	probe  string // that the controller has yet to handle
	probes int    // that were written
	inARow int    // probes written since the last write that failed

	calls   int
	failing []int // the calls that get errLost
	denied  bool  // an ACL forbids probes
}

func newCluster(t *testing.T, limit time.Duration, log logrus.FieldLogger) *cluster {
	return &cluster{
		t: t, attempt: elector.NewTakeover(true, limit, problem.NewReporter(log, new(logging.Repeats)), log), now: time.Unix(1000, 0),
		controller: zkpaths.Node{Data: []byte("7"), Stat: zkpaths.Stat{Czxid: 100}}, // the oldest format decodes fastest
		brokers:    []string{"7"}, deletions: []string{"t"},
	}
}

func (c *cluster) failf(format string, args ...any) {
	c.t.Helper()
	c.t.Fatalf("after %q: "+format, append([]any{c.steps}, args...)...)
}

func (c *cluster) Read(_ context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	c.calls++
	if slices.Contains(c.failing, c.calls) {
		return nil, errLost
	}
	nodes := make([]zkpaths.Node, len(reads))
	for i, r := range reads {
		switch r {
		case zkpaths.Read{Op: zkpaths.GetData, Path: "/brokers/ids/7"}:
			nodes[i] = c.registration
		case zkpaths.Read{Op: zkpaths.GetChildren, Path: "/brokers/ids"}:
			nodes[i].Children = c.brokers
		case zkpaths.Read{Op: zkpaths.GetChildren, Path: "/admin/delete_topics"}:
			nodes[i].Children = c.deletions
		case zkpaths.Read{Op: zkpaths.Exists, Path: c.probe}:
		default:
			nodes[i].Code = zkpaths.NoNode
		}
	}
	return nodes, nil
}

func (c *cluster) Write(_ context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	w := writes[0]
	isProbe := w.Op == zkpaths.CreateSequential && w.Path == zkpaths.ISRNotificationPrefix && string(w.Data) == noNames
	if len(writes) != 1 || !isProbe || fence != zkpaths.Unfenced {
		c.failf("wrote %+v with the fence %d, want one empty notification", writes, fence)
	}
	if c.probe != "" {
		c.failf("probes pile up in front of a busy controller")
	}
	c.calls++
	switch {
	case slices.Contains(c.failing, c.calls):
		c.inARow = 0
		return nil, errLost
	case c.denied:
		c.inARow = 0
		return []zkpaths.Outcome{{Code: zkpaths.NoAuth}}, nil
	}
	c.probes++
	c.inARow++
	c.probe = w.Path + strconv.Itoa(c.probes)
	return []zkpaths.Outcome{{Path: c.probe}}, nil
}

func (c *cluster) await() (time.Duration, error) {
	holder := elector.Holder{ID: holderID, Node: c.controller}
	return c.attempt.AwaitQuiet(c.t.Context(), c, holder, func() time.Time { return c.now })
}

// check makes one check that must not fail, and returns its pause.
func (c *cluster) check() time.Duration {
	pause, err := c.await()
	if err != nil {
		c.failf("%v", err)
	}
	return pause
}

func (c *cluster) mayDepose() bool { return c.attempt.MayDepose(c.controller) }

func (c *cluster) handleProbe() { c.probe = "" }

// stayBusy has some checks find the probe still there.
func (c *cluster) stayBusy(checks int) {
	for range checks {
		if c.check() == 0 {
			c.failf("deposed a controller that has not handled the probe")
		}
	}
}

// fate is what happens between a probe's write and the check that finds it gone.
type fate struct {
	name  string
	quiet bool
	take  func(*cluster)
}

var fates = []fate{
	{"gone at once", true, func(*cluster) {}},
	{"gone at the fifth check", false, func(c *cluster) { c.stayBusy(4) }},
	{"another broker", false, func(c *cluster) { c.brokers = []string{c.probe} }},
	{"gone at the fourth check", true, func(c *cluster) { c.stayBusy(3) }},
	{"checked after 2 s", true, func(c *cluster) { c.now = c.now.Add(2 * time.Second) }},
	{"checked even later", false, func(c *cluster) { c.now = c.now.Add(2*time.Second + 1) }},
	{"another deletion", false, func(c *cluster) { c.deletions = []string{c.probe} }},
	{"another term", false, func(c *cluster) { c.controller.Stat.Czxid++ }},
}

// The claim may fail, so the search goes on after a quiet moment: the next one must be earned anew.
func TestHolderIsDeposedExactlyAfterTwoQuietProbesInARow(t *testing.T) {
	for _, search := range []struct {
		depth int
		fates []fate
	}{{3, fates}, {5, fates[:3]}} {
		for path := range choices.All() {
			c := newCluster(t, limit, silent)
			c.stayBusy(1)
			quietProbes, quietTerm := 0, int64(0)
			for i := range search.depth + 2 {
				f := fates[0] // in the end, the cluster comes to rest
				if i < search.depth {
					f = search.fates[path.Pick(len(search.fates))]
				}
				c.steps = append(c.steps, f.name)
				f.take(c)
				c.handleProbe()
				quietProbes++
				if !f.quiet {
					quietProbes = 0
				}
				if granted := c.check() == 0; granted != (quietProbes == 2) {
					c.failf("granted is %t after %d quiet probes", granted, quietProbes)
				}
				if quietProbes == 2 {
					quietProbes, quietTerm = 0, c.controller.Stat.Czxid
					c.stayBusy(1)
				}
				if got := c.mayDepose(); got != (quietTerm == c.controller.Stat.Czxid) {
					c.failf("MayDepose is %t for term %d; term %d was quiet", got, c.controller.Stat.Czxid, quietTerm)
				}
			}
		}
	}
}

func TestNoTwoFailedCallsShortenOrStopTheWait(t *testing.T) {
	const calls = 14 // more than a wait without failures makes
	for path := range choices.All() {
		c := newCluster(t, limit, silent)
		c.failing = []int{1 + path.Pick(calls), 1 + path.Pick(calls)}
		for checks := 0; !c.mayDepose(); checks++ {
			before := c.calls
			pause, err := c.await()
			failed := slices.ContainsFunc(c.failing, func(call int) bool { return before < call && call <= c.calls })
			if errors.Is(err, errLost) != failed || c.mayDepose() != (!failed && pause == 0) || checks == 7 {
				t.Fatalf("calls %v fail: check %d returns %v, %v; MayDepose is %t", c.failing, checks, pause, err, c.mayDepose())
			}
			c.handleProbe()
		}
		if c.inARow != 2 {
			t.Fatalf("calls %v fail: deposed after %d probes in a row", c.failing, c.inARow)
		}
	}
}

func TestPausesDoubleWhileAProbeMayStillBePrompt(t *testing.T) {
	c := newCluster(t, limit, silent)
	for probe := range 2 {
		for i, want := range []time.Duration{10, 20, 40, 80, 500, 500} {
			if got := c.check(); got != want*time.Millisecond {
				t.Errorf("probe %d, check %d: got %v, want %d ms", probe, i, got, want)
			}
		}
		c.handleProbe()
	}
}

func TestHolderThatIsNeverQuietIsDeposedAtTheDeadline(t *testing.T) {
	for reason, disturb := range map[string]func(*cluster){
		"busy or hangs":   func(*cluster) {},
		"cannot find out": func(c *cluster) { c.denied = true },
		"just changed": func(c *cluster) {
			c.controller.Stat.Czxid++ // not even a new holder moves the deadline
			c.handleProbe()
		},
	} {
		log, hook := test.NewNullLogger()
		c := newCluster(t, 3*time.Second, log)
		c.steps = []string{reason}
		deadline := c.now.Add(3 * time.Second)
		for c.now.Before(deadline) {
			disturb(c)
			pause := c.check()
			if pause == 0 || c.mayDepose() {
				c.failf("deposed %v early", deadline.Sub(c.now))
			}
			if c.denied && pause != 500*time.Millisecond {
				c.failf("a denied write is repeated after %v", pause)
			}
			c.now = c.now.Add(min(pause, deadline.Sub(c.now)))
		}
		if c.check() != 0 || !c.mayDepose() {
			c.failf("not deposed at the deadline")
		}

		if len(hook.Entries) != 3 {
			c.failf("got %d lines, want the start, the reason and the warning", len(hook.Entries))
		}
		if got := hook.Entries[1].Message; !strings.Contains(got, reason) {
			c.failf("the reason is %q", got)
		}
		warning := hook.LastEntry()
		if remedy, _ := warning.Data["remedy"].(string); warning.Level != logrus.WarnLevel || !strings.Contains(remedy, "restart broker 7") {
			c.failf("the last line is %s with %v", warning.Level, warning.Data)
		}
	}
}

func TestControllerIsCalledBusyOnlyOnceItsProbeIsLate(t *testing.T) {
	log, hook := test.NewNullLogger()
	c := newCluster(t, limit, log)
	c.stayBusy(4)
	before := len(hook.Entries)
	c.stayBusy(1)
	if before != 1 || len(hook.Entries) != 2 {
		t.Errorf("got %d lines while it was prompt and %d after, want 1 and 2", before, len(hook.Entries))
	}
}

func TestOnlyKafkasControllerIsProbed(t *testing.T) {
	dedicated := zkpaths.Node{Data: registration.ControllerRegistration(zkpaths.Registration{})}
	for name, tc := range map[string]struct {
		limit        time.Duration
		controller   zkpaths.Code
		registration zkpaths.Node
		probed       bool
	}{
		"broker":                  {limit: limit, probed: true},
		"unreadable registration": {limit: limit, registration: zkpaths.Node{Code: zkpaths.NoAuth}, probed: true},
		"no wait":                 {limit: 0},
		"no holder":               {limit: limit, controller: zkpaths.NoNode},
		"unregistered holder":     {limit: limit, registration: zkpaths.Node{Code: zkpaths.NoNode}},
		"dedicated controller":    {limit: limit, registration: dedicated},
	} {
		log, hook := test.NewNullLogger()
		c := newCluster(t, tc.limit, log)
		c.controller.Code, c.registration = tc.controller, tc.registration
		if pause := c.check(); (pause > 0) != tc.probed || (c.probes > 0) != tc.probed {
			t.Errorf("%s: got the pause %v and %d probes", name, pause, c.probes)
		}
		if (len(hook.Entries) > 0) != tc.probed {
			t.Errorf("%s: got %d lines", name, len(hook.Entries))
		}
		// If there was no holder, one that is there at the claim is in its failover.
		c.controller.Code = zkpaths.OK
		if want := !tc.probed && tc.controller == zkpaths.OK; c.mayDepose() != want {
			t.Errorf("%s: MayDepose is %t", name, !want)
		}
	}
}
