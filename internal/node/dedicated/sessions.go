package dedicated

import (
	"context"
	"math"
	"strconv"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/rules/role"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// sessions knows how long the registration of a dead broker can last. ZooKeeper ends a session at the first tick after
// its timeout, so one that lasts longer shows that its broker has reached ZooKeeper meanwhile. A shorter wait would
// show nothing.
type sessions struct {
	ctx     context.Context
	tasks   *sync.WaitGroup
	current func() *zkstore.Session
	dial    zkstore.Options

	mu sync.Mutex
	// An election among ZooKeeper's servers renews even dead sessions. It also breaks our connection, so only the time
	// since the last reconnection counts.
	session   *zkstore.Session
	connects  int64
	connected time.Time
	// The timeouts that ZooKeeper grants; zero until it has been asked on this connection.
	shortest, longest time.Duration
	asking            bool
}

// upSince returns how long ZooKeeper has been there without a break since the given time.
func (s *sessions) upSince(since time.Time) time.Duration {
	session := s.current()
	state, connects := session.State(), session.Stats().Connects
	s.mu.Lock()
	defer s.mu.Unlock()
	if state != zkstore.Connected || session != s.session || connects != s.connects {
		s.session, s.connects, s.connected = session, connects, time.Now()
		s.shortest, s.longest = 0, 0
	}
	return min(time.Since(since), time.Since(s.connected))
}

// outlasted reports whether a broker with these settings must have been alive after the given time, if it is still
// registered. The settings may be nil.
func (s *sessions) outlasted(settings map[string]string, since time.Time) bool {
	lasted := s.upSince(since)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.longest == 0 {
		if lasted >= role.VacancyWait && !s.asking { // most waits are over sooner
			s.asking = true
			s.tasks.Go(s.askZooKeeper)
		}
		return false
	}
	timeout := s.longest
	if ms, err := strconv.ParseInt(settings["zookeeper.session.timeout.ms"], 10, 32); err == nil {
		timeout = min(max(time.Duration(ms)*time.Millisecond, s.shortest), s.longest)
	}
	tick := s.shortest / 2 // unless minSessionTimeout is set
	return lasted >= timeout+tick
}

// askZooKeeper learns the limits from two handshakes. After a failure, the next call of outlasted tries again.
func (s *sessions) askZooKeeper() {
	shortest, longest := s.granted(time.Second), s.granted(math.MaxInt32*time.Millisecond)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asking = false
	if shortest > 0 {
		s.shortest, s.longest = shortest, longest
	}
}

// granted returns the timeout of a session that asks for the given one, or 0.
func (s *sessions) granted(wanted time.Duration) time.Duration {
	ctx, cancel := context.WithTimeout(s.ctx, inquiryTimeout)
	defer cancel()
	o := s.dial
	o.SessionTimeout, o.ConnectTimeout, o.Log = wanted, inquiryTimeout, nil
	session, err := zkstore.Dial(ctx, o, func(zkpaths.Notice) {})
	if err != nil {
		return 0
	}
	timeout := session.Timeout()
	_ = session.Close(ctx) // it owns no znode
	return timeout
}
