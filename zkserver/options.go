package zkserver

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
)

// Options configures a Server. The zero value is an in-memory server with Apache's defaults.
type Options struct {
	// TickTime is the unit of session expiry, 3 s if 0. Session timeouts are
	// clamped to [MinSessionTimeout, MaxSessionTimeout], 2 and 20 ticks if 0.
	TickTime, MinSessionTimeout, MaxSessionTimeout time.Duration

	MaxClientCnxns  int           // connections per client address; 0: no limit
	FourLetterWords []string      // those that are answered besides srvr; {"*"}: all
	ExtendedTypes   bool          // TTL nodes are allowed
	Reconfig        bool          // reconfig fails as unimplemented, as on a standalone server, instead of as disabled
	SuperDigest     string        // user:base64(sha1(user:password)) of the super user; "": none
	Access          Access        // authentication and authorization
	MaxBuffer       int           // longest request in bytes, 1 048 575 if 0
	ContainerCheck  time.Duration // how often container and TTL nodes are swept, 60 s if 0

	DataDir, LogDir string        // where snapshots and transaction logs are; DataDir "": in memory; LogDir "": DataDir
	NoForceSync     bool          // do not fsync the log: the newest writes survive a crash of the process, but not of the machine
	SnapCount       int           // transactions from one snapshot to the next, plus one for each node; 100 000 if 0
	PurgeRetain     int           // snapshots that a purge leaves, 3 if 0
	PurgeInterval   time.Duration // how often old files are purged; 0: never

	// Tree is the initial data of a server in memory, which takes it over and ends its
	// sessions. nil: an empty tree.
	Tree *Tree

	Clock Clock              // nil: the real one
	Log   logrus.FieldLogger // nil: none

	ClientPort, SecureClientPort int // only reported by conf; 0: none
}

// withDefaults fills in defaults and validates the options.
func (o Options) withDefaults() (Options, error) {
	o.TickTime = cmp.Or(o.TickTime, 3*time.Second)
	o.MinSessionTimeout = cmp.Or(o.MinSessionTimeout, 2*o.TickTime)
	o.MaxSessionTimeout = cmp.Or(o.MaxSessionTimeout, 20*o.TickTime)
	o.ContainerCheck = cmp.Or(o.ContainerCheck, time.Minute)
	o.MaxBuffer = cmp.Or(o.MaxBuffer, zkwire.MaxFrame)
	o.SnapCount = cmp.Or(o.SnapCount, 100_000)
	o.PurgeRetain = cmp.Or(o.PurgeRetain, 3)
	if o.Clock == nil {
		o.Clock = realClock{}
	}
	o.Log = logging.OrDiscard(o.Log)
	switch {
	case o.TickTime < time.Millisecond:
		return o, fmt.Errorf("tickTime is %v: it must be at least 1 ms", o.TickTime)
	case o.MinSessionTimeout < 0 || o.MaxSessionTimeout < o.MinSessionTimeout:
		return o, fmt.Errorf("session timeouts from %v to %v: the longest must not be below the shortest", o.MinSessionTimeout, o.MaxSessionTimeout)
	case o.MaxBuffer < 1024:
		return o, fmt.Errorf("jute.maxbuffer is %d bytes: less than 1024 leaves no room for a request", o.MaxBuffer)
	case o.MaxClientCnxns < 0 || o.SnapCount < 0 || o.PurgeRetain < 0 || o.ContainerCheck < 0:
		return o, errors.New("maxClientCnxns, snapCount, autopurge.snapRetainCount and the container interval must not be negative")
	case o.Tree != nil && o.DataDir != "":
		return o, errors.New("both an initial tree and dataDir are set: give one of them")
	case o.LogDir != "" && o.DataDir == "":
		return o, errors.New("dataLogDir is set but dataDir is not: give both or none")
	}
	return o, nil
}

// mayAsk reports whether a four-letter word is in the whitelist. srvr always is:
// zkServer.sh and health checks depend on it.
func (o *Options) mayAsk(word string) bool {
	return word == "srvr" || slices.Contains(o.FourLetterWords, "*") || slices.Contains(o.FourLetterWords, word)
}

// Clock is the time source for session expiry and container sweeps. Handshake timeouts
// use real time.
type Clock interface {
	Now() time.Time
	// AfterFunc calls f once, d from now. stop keeps it from being called.
	AfterFunc(d time.Duration, f func()) (stop func())
}

type realClock struct{}

func (realClock) Now() time.Time { return time.Now() }
func (realClock) AfterFunc(d time.Duration, f func()) func() {
	t := time.AfterFunc(d, f)
	return func() { t.Stop() }
}

// ManualClock is a Clock that moves only when Advance is called.
type ManualClock struct {
	mu    sync.Mutex
	now   time.Time
	due   []*alarm
	moved sync.Mutex // one Advance at a time
}

type alarm struct {
	at time.Time
	f  func()
}

// NewManualClock returns a clock set to the current time.
func NewManualClock() *ManualClock { return &ManualClock{now: time.Now()} }

// Now returns the clock's time.
func (c *ManualClock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

// AfterFunc schedules f to be called by the Advance that reaches its time.
func (c *ManualClock) AfterFunc(d time.Duration, f func()) func() {
	c.mu.Lock()
	defer c.mu.Unlock()
	a := &alarm{at: c.now.Add(d), f: f}
	c.due = append(c.due, a)
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.due = slices.DeleteFunc(c.due, func(o *alarm) bool { return o == a })
	}
}

// Advance moves the clock and calls the functions that become due, in order. When it
// returns, sessions that had to expire by then have expired.
func (c *ManualClock) Advance(d time.Duration) {
	c.moved.Lock()
	defer c.moved.Unlock()
	c.mu.Lock()
	end := c.now.Add(d)
	for {
		var next *alarm
		for _, a := range c.due {
			if !a.at.After(end) && (next == nil || a.at.Before(next.at)) {
				next = a
			}
		}
		if next == nil {
			break
		}
		c.due = slices.DeleteFunc(c.due, func(o *alarm) bool { return o == next })
		if next.at.After(c.now) {
			c.now = next.at
		}
		c.mu.Unlock()
		next.f()
		c.mu.Lock()
	}
	c.now = end
	c.mu.Unlock()
}
