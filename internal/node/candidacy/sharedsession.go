package candidacy

import (
	"context"
	"sync/atomic"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// A broker owns its ZooKeeper session, and shares it with its candidate. After an expiry the two
// recover in Kafka's order: the controller resigns, a new session is opened, the broker
// registers, and the controller stands for election.

// sharedSession is a broker's session as its controller uses it.
type sharedSession struct {
	*zkstore.Session
	// watchesConfigs is set while the controller has a watch on /config/changes. The broker
	// always has one, whose notices do not concern a standby.
	watchesConfigs atomic.Bool
}

// Read implements controller.Store.
func (l *sharedSession) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	for _, r := range reads {
		if r.Watch && r.Path == zkpaths.ConfigChanges {
			l.watchesConfigs.Store(true)
		}
	}
	return l.Session.Read(ctx, reads)
}

// Notice passes on the notices of the broker's session that concern the controller.
func (c *Candidate) Notice(n zkpaths.Notice) {
	if c == nil {
		return
	}
	if l := c.sharedSession.Load(); l != nil && (n.Path != zkpaths.ConfigChanges || l.watchesConfigs.Swap(false)) {
		c.Node.Notice(n)
	}
}

// Expired returns when the controller has resigned because s has expired, or ctx has ended.
func (c *Candidate) Expired(ctx context.Context, s *zkstore.Session) {
	if c == nil {
		return
	}
	resigned := make(chan struct{})
	c.submit(func(ctx context.Context) {
		if l := c.sharedSession.Load(); l != nil && l.Session == s { // else the broker has restarted meanwhile
			c.returnSession(ctx)
		}
		close(resigned)
	})
	select {
	case <-resigned:
	case <-c.ended:
	case <-ctx.Done():
	}
}

// join enters the election once the broker is registered in its present session. It gives up if
// another command arrives.
func (c *Candidate) join(ctx context.Context) {
	if c.down || c.entered.Load() {
		return
	}
	c.killed.Store(false)
	if !c.awaitRegistration(ctx) {
		return
	}
	l := &sharedSession{Session: c.Session()}
	if c.OnLoop(ctx, func() { c.SetStore(l) }) {
		c.sharedSession.Store(l)
		c.enter()
	}
}

// returnSession resigns, and leaves the election.
func (c *Candidate) returnSession(ctx context.Context) {
	if c.sharedSession.Swap(nil) == nil {
		return
	}
	c.Channels().Clear()
	c.Queue().ClearAndPut(events.Expire{})
	c.Queue().Put(events.Inspect{Look: c.DropStore})
	c.Queue().Put(events.Expire{}) // a watch or a timer may have had it elected again
	c.OnLoop(ctx, func() {})
	c.entered.Store(false)
}

// kill leaves the election until restart. /controller goes with the broker's session.
func (c *Candidate) kill(ctx context.Context) {
	c.down = true
	c.returnSession(ctx)
	c.killed.Store(true)
	c.handover.changed(false)
}

// restart undoes kill.
func (c *Candidate) restart(ctx context.Context) {
	c.down = false
	c.join(ctx)
}

// stepAside leaves the election until the next session or restart, and gives /controller back
// although the session goes on.
func (c *Candidate) stepAside(ctx context.Context) {
	l := c.sharedSession.Load()
	c.returnSession(ctx)
	if l != nil {
		l.releaseRole(ctx)
	}
	c.killed.Store(true)
	c.handover.changed(false)
}

// releaseRole deletes /controller if this session owns it. The epoch fences the deletion, so that
// it cannot hit a successor.
func (l *sharedSession) releaseRole(ctx context.Context) {
	const attempts = 5 // another is needed only if the epoch was written meanwhile
	for range attempts {
		nodes, err := l.Read(ctx, []zkpaths.Read{{Op: zkpaths.Exists, Path: zkpaths.ControllerEpoch}, {Op: zkpaths.Exists, Path: zkpaths.Controller}})
		if err != nil || nodes[1].Code != zkpaths.OK || nodes[1].Stat.EphemeralOwner != l.ID() {
			return
		}
		fence := zkpaths.Unfenced
		if nodes[0].Code == zkpaths.OK {
			fence = nodes[0].Stat.Version
		}
		if _, err := l.Write(ctx, fence, []zkpaths.Write{{Op: zkpaths.Delete, Path: zkpaths.Controller, Version: zkpaths.AnyVersion}}); err == nil {
			return
		}
	}
}
