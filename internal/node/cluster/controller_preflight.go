package cluster

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"
	"golang.org/x/sync/errgroup"

	"github.com/zkcontroller/zkcontroller/brokerport"
	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// How often the cluster is checked between elections. A standby then has the brokers' answers before it needs
// them, and its log shows long before a failover that it would not step in.
const (
	preflightInterval = 30 * time.Second
	refusedInterval   = 5 * time.Second
)

// preflight decides, off the controller's loop, whether a dedicated controller may have the role, and with which
// settings (docs/running.md). It checks before each attempt to take the role, when an active controller sees a
// broker register, and at intervals.
type preflight struct {
	p         *controllerNode
	requested chan struct{} // has a token while the controller waits for a Clearance
	woken     chan struct{} // has a token when the brokers or their answers have changed
	refused   atomic.Bool
	inForce   atomic.Pointer[portSettings]
	checked   atomic.Pointer[[]brokerFacts] // the brokers of the last check

	// These belong to start, and then to run.
	brokers  *inquiries
	lastSeen []brokerFacts // brokers that are all down will come back as they were
	deposing bool          // --take-over is given, and no check has found a broker that it can connect to, or none at all
	settings adoption
	said     map[string]string // the last message about each subject
}

// portSettings is what the controller's listeners need of the settings in force.
type portSettings struct {
	shown  brokerport.Shown
	tiered bool
}

func newPreflight(p *controllerNode) *preflight {
	f := &preflight{p: p, requested: make(chan struct{}, 1), woken: make(chan struct{}, 1), said: map[string]string{}}
	f.deposing = p.o.Rules.TakeOver
	f.settings = newAdoption(p.o.Rules, p.o.Settings, f.say)
	f.inForce.Store(&portSettings{p.shown(), p.o.Rules.TieredStorage})
	f.refused.Store(!p.o.AllowUnsafe) // until a check has succeeded
	return f
}

// request implements controller.Options.Preflight.
func (f *preflight) request() { signal(f.requested) }

// wake causes a check.
func (f *preflight) wake() { signal(f.woken) }

// meet causes a check unless the last one saw this registration, as in a failover. It does nothing if f is nil.
func (f *preflight) meet(b kafka.Broker) {
	if f == nil {
		return
	}
	same := func(seen brokerFacts) bool {
		return seen.ID == b.ID && seen.Epoch == b.Epoch && slices.Equal(seen.Endpoints, b.Endpoints)
	}
	if last := f.checked.Load(); last == nil || !slices.ContainsFunc(*last, same) {
		f.wake()
	}
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// start makes the first check, which must precede the first request to a listener.
func (f *preflight) start(ctx context.Context) (stop func()) {
	o := &f.p.o
	f.brokers = newInquiries(o.Rules.ControlListener, wire.DialOptions{Dialer: o.Network.Dial, Security: o.Security.Control()}, f.wake)
	ctx, cancel := context.WithTimeout(ctx, 2*inquiryTimeout)
	defer cancel()
	_ = f.check(ctx, true) // run tries again
	f.wake()
	return f.brokers.close
}

// run answers requests and reports changes until ctx ends.
func (f *preflight) run(ctx context.Context) {
	sent, requested := clearanceOf(f.p.o.Rules), false
	for wait := preflightInterval; ; {
		select {
		case <-ctx.Done():
			return
		case <-f.requested:
			requested = true
		case <-f.woken:
		case <-time.After(wait):
		}
		if err := f.check(ctx, requested); err != nil {
			f.p.log.WithError(err).Debug("cannot check the cluster") // the session logs its own troubles
			wait = configRetry
			continue
		}
		next := f.settings.chosen
		next.Refused = f.refused.Load()
		if sent.Refused && !next.Refused {
			f.p.log.Info("nothing keeps this controller on standby any more")
		}
		if requested || !reflect.DeepEqual(next, sent) {
			sent, requested = next, false
			f.send(next)
		}
		wait = preflightInterval
		if next.Refused {
			wait = refusedInterval
		}
	}
}

func (f *preflight) send(c controller.Clearance) {
	shown := f.p.shown()
	maps.Copy(shown.Settings, f.settings.adopted)
	c.Applied = func(v kafka.ProtocolVersion) {
		f.p.dispatcher.setVersion(v)
		shown.Release, shown.Version, shown.Settings[versionKey] = v, v, cmp.Or(f.p.o.Settings[versionKey], v.String())
		f.inForce.Store(&portSettings{shown, c.TieredStorage})
	}
	f.p.queue.Put(c)
}

// check updates f.settings and f.refused. Before an election it also says if no broker could be asked.
func (f *preflight) check(ctx context.Context, beforeElection bool) error {
	store := current{&f.p.session}
	var nodes []zkpaths.Node
	var reading errgroup.Group // an election waits for this check
	reading.Go(func() (err error) {
		nodes, err = store.Read(ctx, []zkpaths.Read{{Op: zkpaths.Exists, Path: zkpaths.ACLs}, {Op: zkpaths.Exists, Path: zkpaths.BrokerTopics}})
		return err
	})
	brokers, err := f.brokers.update(ctx, store)
	if err := cmp.Or(reading.Wait(), err); err != nil {
		return err
	}
	f.checked.Store(&brokers)
	f.settings.update(brokers)
	f.settings.reportSilence(brokers, beforeElection, nodes[1].Stat.NumChildren > 0)
	f.warnOfLimits(brokers)

	if len(brokers) > 0 {
		f.lastSeen = brokers
	}
	refused := false
	for subject, h := range f.harms(f.lastSeen, nodes[0].Stat.NumChildren > 0) {
		switch {
		case h == (harm{}):
			delete(f.said, subject)
		case h.lesser:
			f.say(subject, logrus.WarnLevel, h.why, h.remedy)
		case f.p.o.AllowUnsafe:
			f.say(subject, logrus.WarnLevel, "going on because of --allow-unsafe, although "+h.why, h.remedy)
		default:
			refused = true
			f.say(subject, logrus.ErrorLevel, "staying on standby, because "+h.why, h.remedy+"; --allow-unsafe overrides this check")
		}
	}
	f.refused.Store(refused)
	return nil
}

// say logs a message unless it was the last one about its subject.
func (f *preflight) say(subject string, level logrus.Level, message, remedy string) {
	if f.said[subject] == message {
		return
	}
	f.said[subject] = message
	fields := logrus.Fields{}
	if remedy != "" {
		fields["remedy"] = remedy
	}
	f.p.log.WithFields(fields).Log(level, message)
}
