package zkstore

import (
	"context"

	"github.com/go-zookeeper/zk"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"golang.org/x/sync/errgroup"
)

// resync reads every watched path again after a reconnect, before other requests may
// proceed, and queues notices for what changed. The library restores watches too late and
// with a zxid that may be too new, which loses notices (spec/zookeeper.md §1.3, 2).
// resync returns false if the connection was lost again.
func (s *Session) resync(generation int, watches []suspended) bool {
	// The zxid in the handshake ignores notices, so the new server may lag behind one.
	if _, err := resyncRequest(s, generation, func() (string, error) { return s.conn.Sync(s.serverPath("/")) }); err != nil {
		if status, _ := classify(err); status != answered {
			return false
		}
	}
	var g errgroup.Group
	g.SetLimit(s.opt.InFlight)
	for _, n := range watches {
		g.Go(func() error { return s.reexamine(generation, n) })
	}
	return g.Wait() == nil && s.isCurrent(generation)
}

// resyncRequest repeats a request until it is answered or its connection has ended. Nothing else
// would start another resync on that connection.
func resyncRequest[T any](s *Session, generation int, f func() (T, error)) (T, error) {
	ctx, pace := context.Background(), pacer{s: s}
	for {
		v, err := direct(ctx, s, f)
		if status, _ := classify(err); status == answered && !isThrottled(err) {
			return v, err
		}
		if s.link.mode.GiveUp && isThrottled(err) && !pace.outlasts(err) {
			s.abandon("ZooKeeper has throttled a new connection for a whole session timeout")
		}
		if !s.isCurrent(generation) || pace.pause(ctx, err) != nil || !s.isCurrent(generation) {
			return v, errReconnected
		}
	}
}

// reexamine reads and watches one node, and queues notices if it changed.
func (s *Session) reexamine(generation int, n suspended) error {
	op := zkpaths.Exists
	if n.key.table == childTable {
		op = zkpaths.GetChildren
	}
	st, err := resyncRequest(s, generation, func() (*zk.Stat, error) {
		_, st, err := s.request(op, n.key.path, true)
		return st, err
	})
	status, code := classify(err)
	if status != answered {
		return err
	}
	var changed []zkpaths.NoticeType
	switch {
	case code == zkpaths.OK:
		changed = s.watches.settle(n, stateOf(st), true)
	case code == zkpaths.NoNode:
		changed = s.watches.settle(n, nodeState{}, op == zkpaths.Exists)
	default:
		// A node that cannot be read is reported as changed.
		changed = s.watches.settle(n, nodeState{exists: true}, false)
	}
	s.queueNotices(n.key.path, changed)
	return nil
}

// queueNotices queues notices for a server path.
func (s *Session) queueNotices(path string, types []zkpaths.NoticeType) {
	for _, t := range types {
		s.queue.put(zkpaths.Notice{Type: t, Path: s.clientPath(path)})
	}
}
