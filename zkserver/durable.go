package zkserver

import (
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
)

// maxBehind is how many transactions may wait for the disk before requests
// are no longer read, as in Apache's server.
const maxBehind = 1000

// journal makes transactions durable. Append is called in zxid order under the server's
// lock and does not wait for the disk. Sync writes everything appended so far and returns
// the last durable zxid. It may run concurrently with Append, but not with itself.
type journal interface {
	Append(t *zkwire.Txn)
	Sync() (zxid int64, err error)
	Close() error
}

// durability tracks which transactions are on disk and which connections wait for them.
type durability struct {
	log      journal
	secret   []byte // of session passwords; nil: Apache's rule
	appended int64  // newest zxid that was appended
	durable  int64  // newest zxid that is durable
	syncing  bool   // a goroutine is in Sync, or about to be
	failed   error  // Sync's error: the server answers no more
	waiting  []*conn
}

// durable reports whether the server keeps its tree in files.
func (s *Server) durable() bool { return s.disk.log != nil }

// pending returns how many transactions wait for the disk. Their zxids are consecutive.
func (k *durability) pending() int64 { return k.appended - k.durable }

// behind reports whether the disk is too far behind to take more requests.
func (s *Server) behind() bool { return s.disk.pending() > maxBehind || s.disk.failed != nil }

func (s *Server) append(t *zkwire.Txn) {
	s.disk.log.Append(t)
	s.disk.appended = t.Zxid
	s.snap.since++
}

// commit syncs the log unless a sync is running. The reader of own, if not nil, does the
// first Sync itself: usually only its replies are waiting, and a goroutine switch would
// cost more than the write. A new goroutine syncs whatever remains.
func (s *Server) commit(own *conn) {
	k := &s.disk
	if k.syncing || k.appended <= k.durable || k.failed != nil {
		return
	}
	k.syncing = true
	if own != nil {
		s.sync(own)
	}
	if k.appended > k.durable && k.failed == nil {
		s.wg.Go(func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			for k.appended > k.durable && k.failed == nil {
				s.sync(nil)
			}
			k.syncing = false
		})
		return
	}
	k.syncing = false
}

// sync does one Sync, releasing the lock meanwhile, and sends what waited for it; own's
// output is left to the caller.
func (s *Server) sync(own *conn) {
	k := &s.disk
	s.mu.Unlock()
	zxid, err := k.log.Sync()
	s.mu.Lock()
	if err != nil {
		s.fail(err)
		return
	}
	k.durable = zxid
	waiting := k.waiting
	k.waiting = nil
	for _, c := range waiting {
		c.waiting = false
		if c != own {
			s.wake(c)
		}
		if n := len(c.marks); !c.dead && n > 0 && c.marks[n-1].zxid > zxid {
			c.waiting = true
			k.waiting = append(k.waiting, c)
		}
	}
	s.resumed.Broadcast()
}

// fail stops the server from answering: what cannot be made durable must not
// be acknowledged.
func (s *Server) fail(err error) {
	s.disk.failed = fmt.Errorf("make transactions durable: %w", err)
	s.log.WithError(err).Error("transactions cannot be made durable: the server stops. Free space or repair the disk under dataDir and dataLogDir, then start it again")
	for _, c := range s.conns {
		s.drop(c)
	}
	for l := range s.listeners {
		l.Close()
	}
}
