package zkserver

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkfiles"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
)

// Apache's files mark container and TTL nodes by these ephemeral owners. The TTL is in
// the low bytes (spec/zookeeper.md §7).
const (
	containerOwner = math.MinInt64
	ttlOwnerMask   = -1 << 56
)

// snapshotPiece is how many nodes a snapshot reads per lock acquisition.
const snapshotPiece = 256

// recover loads the data directory. The timeouts of its sessions restart when serving begins.
func (s *Server) recover() error {
	store, err := zkfiles.Open(zkfiles.Options{DataDir: s.o.DataDir, LogDir: s.o.LogDir, ForceSync: !s.o.NoForceSync, Log: s.log})
	if err != nil {
		return err
	}
	if err := s.recoverFrom(store); err != nil {
		store.Close() // the first error counts
		return err
	}
	return nil
}

// errMember keeps an ensemble's data from diverging.
var errMember = errors.New("the data belongs to a member of an ensemble (version-2/currentEpoch): writes by a standalone server would conflict with the other members. " +
	"Use Apache ZooKeeper; or copy the folder and remove currentEpoch and acceptedEpoch from the copy, which must never rejoin an ensemble")

// singleMember reports whether /zookeeper/config lists exactly one server.
func (r *recovery) singleMember() bool {
	data, _, code := r.tree.GetData(Who{Identities: []Identity{{Scheme: "super"}}}, configPath)
	return code == OK && strings.Count("\n"+string(data), "\nserver.") == 1
}

func (s *Server) recoverFrom(store *zkfiles.Store) error {
	r := &recovery{o: s.o}
	r.Reset()
	zxid, err := store.Recover(r)
	if err != nil {
		return err
	}
	if store.OfMember() && !r.singleMember() {
		return errMember
	}
	s.tree = r.tree
	s.tree.AdvanceZxid(zxid)
	s.store, s.disk.log = store, store
	s.disk.appended, s.disk.durable = zxid, zxid
	s.snap.since = r.txns
	for id, timeout := range r.timeouts {
		s.sessions[id] = &session{id: id, timeout: time.Duration(timeout) * time.Millisecond}
	}
	if gone := s.tree.RemoveOrphans(); len(gone) > 0 {
		s.log.WithField("paths", gone).Warn("ephemeral nodes whose session had ended were removed")
	}
	if store.NeedsSnapshot() {
		s.firstSnapshot()
	}
	return nil
}

// firstSnapshot writes, in the background, the snapshot without which Apache would refuse
// the logs. Until it is done no client gets a session, so nothing is logged.
func (s *Server) firstSnapshot() {
	s.snap.first, s.snap.running = true, true
	s.wg.Go(func() {
		err := s.snapshot()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.snap.first, s.snap.running = false, false
		if err != nil {
			s.fail(err)
		}
		s.resumed.Broadcast()
	})
}

// recovery implements zkfiles.Recovery by building a Tree.
type recovery struct {
	o        Options
	before   func(*Tree, *zkwire.Txn) error // see ReadTree
	tree     *Tree
	timeouts map[int64]int32 // of live sessions, ms
	txns     int
}

// Reset starts over with a new tree.
func (r *recovery) Reset() {
	r.tree = NewTree()
	r.tree.ExtendedTypes, r.tree.Access = r.o.ExtendedTypes, r.o.Access
	r.timeouts = map[int64]int32{}
	r.txns = 0
}

// Session restores a session from the snapshot.
func (r *recovery) Session(id int64, timeoutMS int32) {
	r.timeouts[id] = timeoutMS
	r.tree.AddSession(id)
}

// Node restores a node from the snapshot.
func (r *recovery) Node(n zkfiles.Node) error {
	saved := Saved{Path: n.Path, Data: n.Data, ACL: n.ACL, Created: n.Stat.Cversion, Stat: n.Stat}
	switch owner := n.Stat.EphemeralOwner; {
	case owner == 0:
	case owner == containerOwner:
		saved.Mode, saved.Stat.EphemeralOwner = Container, 0
	case owner&ttlOwnerMask == ttlOwnerMask:
		saved.Mode, saved.TTL, saved.Stat.EphemeralOwner = PersistentTTL, owner&maxTTL, 0
	default:
		saved.Mode = Ephemeral // the log decides whether its session is still open
	}
	return r.tree.Restore(saved)
}

// Txn replays a transaction from the log.
func (r *recovery) Txn(t *zkwire.Txn) error {
	if r.before != nil {
		if err := r.before(r.tree, t); err != nil {
			return err
		}
	}
	r.txns++
	switch rec := t.Record.(type) {
	case *zkwire.TxnCreateSession:
		r.timeouts[t.Session] = rec.Timeout
	case *zkwire.TxnCloseSession:
		delete(r.timeouts, t.Session)
	}
	return r.tree.Replay(t)
}

// snap is the state of snapshots.
type snap struct {
	since   int // transactions since the newest one
	running bool
	first   bool // the running snapshot is the first, which requests wait for
}

// maybeSnapshot starts a snapshot after enough transactions; s.mu must be held. The
// threshold grows with the tree, so that snapshots do not cost more disk time than the
// log.
func (s *Server) maybeSnapshot() {
	if s.store == nil || s.snap.since < s.o.SnapCount+s.tree.Len() || s.snap.running || s.closed || s.disk.failed != nil {
		return
	}
	s.snap.running = true
	s.wg.Go(func() {
		if err := s.snapshot(); err != nil {
			s.log.WithError(err).Error("a snapshot could not be written; the log goes on, and the next one is tried later")
		}
		s.mu.Lock()
		s.snap.running = false
		s.mu.Unlock()
	})
}

// snapshot writes the tree in batches. The log covers the changes between them.
func (s *Server) snapshot() error {
	s.mu.Lock()
	w, err := s.store.BeginSnapshot(s.tree.Zxid())
	if err != nil {
		s.mu.Unlock()
		return err
	}
	s.snap.since = 0
	for _, sess := range s.sessions {
		w.Session(sess.id, int32(sess.timeout/time.Millisecond))
	}
	cursor := Cursor{t: s.tree, anyOrder: true}
	var nodes []Saved
	for {
		nodes = cursor.appendNext(nodes[:0], snapshotPiece)
		ending := s.closed
		s.mu.Unlock()
		if len(nodes) == 0 {
			return w.Commit()
		}
		if ending {
			w.Abort()
			return nil
		}
		for i := range nodes {
			if err := w.Node(fileNode(&nodes[i])); err != nil {
				w.Abort()
				return fmt.Errorf("write %s into a snapshot: %w", nodes[i].Path, err)
			}
		}
		s.mu.Lock()
	}
}

// fileNode converts a node to its form in a snapshot file.
func fileNode(n *Saved) zkfiles.Node {
	f := zkfiles.Node{Path: n.Path, Data: n.Data, ACL: n.ACL, Stat: n.Stat}
	f.Stat.Cversion = n.Created
	switch n.Mode {
	case Container:
		f.Stat.EphemeralOwner = containerOwner
	case PersistentTTL:
		f.Stat.EphemeralOwner = ttlOwnerMask | n.TTL
	}
	return f
}

// purge removes old snapshots and logs, outside of the lock.
func (s *Server) purge() {
	s.wg.Go(func() {
		if err := s.store.Purge(s.o.PurgeRetain); err != nil {
			s.log.WithError(err).Warn("old snapshots and logs could not be removed; it is tried again at the next purge")
		}
	})
}

// closeFiles syncs the log and unlocks the directory.
func (s *Server) closeFiles() error {
	if s.disk.log == nil {
		return nil
	}
	if err := s.disk.log.Close(); err != nil {
		return fmt.Errorf("close the transaction log: %w", err)
	}
	return nil
}
