package zkfiles

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
)

// Node is one node of a snapshot. Stat is as the file holds it: Cversion is the count of
// creations of children, EphemeralOwner is raw (it also marks container and TTL nodes),
// DataLength and NumChildren are 0.
type Node struct {
	Path string // "/" is the root
	Data []byte // nil is null
	ACL  []zkwire.ACL
	Stat zkwire.Stat
}

// Recovery receives the contents of the files. Reset must restore the state of a new
// server; it is called first, and again before falling back to an older snapshot. Parents
// come before their children. The receiver owns the slices, but nodes may share an ACL.
//
// Transactions come in zxid order. They may already be applied, fully or in part, because
// the tree changes while a snapshot is written (spec/zookeeper.md §7). Apache's snapshots
// can lack the ACL of a node created meanwhile: ACL is then nil, and a TxnSetACL with the
// creation's zxid follows.
type Recovery interface {
	Reset()
	Session(id int64, timeoutMS int32)
	Node(n Node) error
	Txn(t *zkwire.Txn) error
}

// recovery is one run of Recover or Read.
type recovery struct {
	s          *Store
	to         Recovery
	last       int64 // last zxid recovered
	seen       int64 // zxid of the last entry read
	fresh      bool  // no snapshot precedes the logs
	fuzzyTo    int64 // the snapshot may hold parts of transactions up to here
	missingACL map[string]Node
	readOnly   bool
}

// Recover reads the newest intact snapshot and the transactions after it, and returns the
// last zxid, or 0 for an empty folder. It truncates a torn tail of the last log. If
// acknowledged transactions are lost, it returns a *CorruptError or *MissingError; errors
// from to are passed on. Call it once, before the first Append.
func (s *Store) Recover(to Recovery) (lastZxid int64, err error) {
	snaps, err := list(s.snapDir, snapPrefix)
	if err != nil {
		return 0, err
	}
	logs, err := list(s.logDir, logPrefix)
	if err != nil {
		return 0, err
	}
	r := &recovery{s: s, to: to}
	if _, err := r.run(snaps, logs); err != nil {
		return 0, err
	}
	s.mu.Lock()
	s.appended = r.last
	s.mu.Unlock()
	s.syncMu.Lock()
	s.durable = r.last
	s.syncMu.Unlock()
	return r.last, nil
}

func (r *recovery) run(snaps, logs []file) (lastZxid int64, err error) {
	r.seen, r.missingACL = -1, map[string]Node{}
	newest, err := r.snapshot(snaps, len(logs) > 0)
	if err != nil {
		return 0, err
	}
	if err := r.logs(logs); err != nil {
		return 0, err
	}
	if err := r.checkComplete(newest); err != nil {
		return 0, err
	}
	return r.last, nil
}

// snapshot reads the newest intact snapshot. It returns the zxid of the newest one,
// intact or not, which recovery must reach.
func (r *recovery) snapshot(snaps []file, logs bool) (newest int64, err error) {
	var bad []error
	for i := len(snaps) - 1; i >= 0; i-- {
		f := snaps[i]
		newest = max(newest, f.zxid)
		r.to.Reset()
		clear(r.missingACL)
		if r.fuzzyTo, err = r.readSnapshot(f.path); err == nil {
			r.last = f.zxid
			return newest, nil
		}
		r.s.log.WithFields(logrus.Fields{"path": f.path, "error": err}).Warn("snapshot cannot be read, the one before it is tried")
		bad = append(bad, err)
	}
	r.to.Reset()
	clear(r.missingACL)
	r.fresh = true
	if len(bad) > 0 && !logs {
		return 0, fmt.Errorf("recover ZooKeeper's data: no snapshot can be read, and there is no log: %w", errors.Join(bad...))
	}
	return newest, nil
}

// checkComplete returns an error if the files once held more than was recovered.
func (r *recovery) checkComplete(newest int64) error {
	if r.last < newest {
		return &MissingError{After: r.last, Before: newest + 1,
			Remedy: "the newest snapshot cannot be read, and the logs do not reach as far as it did: restore one of them from a backup"}
	}
	for path := range r.missingACL {
		return fmt.Errorf("recover ZooKeeper's data: the snapshot holds %s without its ACL, and no log has it; restore the logs that belong to the snapshot", path)
	}
	if r.last < r.fuzzyTo {
		r.s.log.WithFields(logrus.Fields{"zxid": fmt.Sprintf("0x%x", r.last), "snapshot_to": fmt.Sprintf("0x%x", r.fuzzyTo)}).
			Warn("the snapshot was written while the tree changed, and the logs do not reach to its end: nodes may be newer than the zxid")
	}
	return nil
}

// logs replays the transactions after r.last.
func (r *recovery) logs(files []file) error {
	files = files[firstNeeded(files, r.last):]
	for i, f := range files {
		if err := r.log(f.path, i == len(files)-1); err != nil {
			return err
		}
	}
	return nil
}

func (r *recovery) log(path string, newest bool) error {
	lr, err := openLog(path)
	if errors.Is(err, errNoEntries) {
		if newest && !r.readOnly {
			return r.removeEmpty(path)
		}
		return nil // the next log's first zxid shows whether anything is missing
	}
	if err != nil {
		return err
	}
	defer lr.close()
	for first := true; ; first = false {
		at := lr.off
		t, err := lr.next()
		if err != nil {
			return r.tail(lr, err, newest)
		}
		if _, failed := t.Record.(*zkwire.TxnError); failed && t.Zxid == r.seen {
			continue // Apache logs the error for an undecodable request under the previous zxid
		}
		if t.Zxid <= r.seen {
			return &CorruptError{Path: path, Offset: at, Reason: fmt.Sprintf("zxid 0x%x comes after 0x%x", t.Zxid, r.seen),
				Remedy: "move away the logs that belong to another history of the data"}
		}
		r.seen = t.Zxid
		if t.Zxid <= r.last {
			continue
		}
		if err := r.checkSequence(t.Zxid, path, first); err != nil {
			return err
		}
		r.last = t.Zxid
		if err := r.apply(t); err != nil {
			return fmt.Errorf("replay zxid 0x%x, at offset %d of %s: %w", t.Zxid, at, path, err)
		}
	}
}

// checkSequence returns an error if transactions before zxid are missing. An ensemble
// starts a new epoch after an election. A gap between logs means a lost file; one inside
// a log is only logged.
func (r *recovery) checkSequence(zxid int64, path string, first bool) error {
	epoch, count := zxid>>32, uint32(zxid)
	switch {
	case zxid == r.last+1, epoch > r.last>>32 && count <= 1 && !r.fresh, r.fresh && r.last == 0 && epoch <= 1 && count == 1:
		r.fresh = false
		return nil
	case !first:
		r.s.log.WithFields(logrus.Fields{"path": path, "zxid": fmt.Sprintf("0x%x", zxid), "after": fmt.Sprintf("0x%x", r.last)}).
			Warn("the log skips zxids")
		return nil
	case r.fresh:
		return &MissingError{After: 0, Before: zxid, Path: path, Remedy: "there is no snapshot that can be read and that the logs continue: restore one from a backup"}
	}
	return &MissingError{After: r.last, Before: zxid, Path: path,
		Remedy: "restore the log that held them; or move this file and all later ones away to return to the earlier state"}
}

// tail checks the end of a log, and truncates what a killed writer left there.
func (r *recovery) tail(lr *logReader, err error, newest bool) error {
	var torn errTorn
	switch isTorn := errors.As(err, &torn); {
	case !isTorn && err != io.EOF:
		return err
	case !isTorn:
		torn.reason = "zeros mark the end of the log"
	}
	path := lr.f.Name()
	at, serr := lr.entryAfter(lr.off, r.seen)
	if r.readOnly && lr.grew() {
		return nil // a running server has written on
	}
	if errors.Is(serr, errTooDamaged) {
		return &CorruptError{Path: path, Offset: lr.off, Reason: torn.reason, Err: serr,
			Remedy: "restore the file from a backup; cutting it at this offset loses everything after it"}
	}
	if serr != nil {
		return serr
	}
	if at >= 0 {
		return &CorruptError{Path: path, Offset: lr.off, Reason: fmt.Sprintf("%s, but a whole entry follows at offset %d", torn.reason, at),
			Remedy: fmt.Sprintf("restore the file from a backup; if the machine has just lost power, nothing after this offset was acknowledged: truncate -s %d %s", lr.off, path)}
	}
	if !newest || r.readOnly {
		return nil // Apache begins a new log and leaves the torn one; the next zxid shows whether anything is missing
	}
	if lr.off == headerSize {
		return r.removeEmpty(path)
	}
	if err == io.EOF && !lr.dataAfter(lr.off) {
		return nil
	}
	r.s.log.WithFields(logrus.Fields{"path": path, "offset": lr.off, "bytes": lr.size - lr.off, "reason": torn.reason}).
		Info("the torn tail of the log is cut off; it was never acknowledged")
	return truncate(path, lr.off)
}

// truncate shortens a file and syncs it.
func truncate(path string, size int64) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return fmt.Errorf("cut a torn tail: %w", err)
	}
	defer f.Close()
	err = f.Truncate(size)
	if err == nil {
		err = f.Sync()
	}
	if err != nil {
		return fmt.Errorf("cut the torn tail of %s: %w", path, err)
	}
	return nil
}

// removeEmpty removes a log without entries, whose name the next log may need.
func (r *recovery) removeEmpty(path string) error {
	if err := os.Remove(path); err != nil {
		return fmt.Errorf("remove a log without entries: %w", err)
	}
	return syncDir(r.s.logDir)
}

func (r *recovery) apply(t *zkwire.Txn) error {
	if err := r.to.Txn(t); err != nil {
		return err
	}
	if len(r.missingACL) == 0 {
		return nil
	}
	if m, ok := t.Record.(*zkwire.TxnMulti); ok {
		for _, p := range m.Parts {
			if err := r.restoreACL(t, p); err != nil {
				return err
			}
		}
		return nil
	}
	return r.restoreACL(t, t.Record)
}

// restoreACL supplies an ACL that the snapshot lacks from the node's logged creation.
func (r *recovery) restoreACL(t *zkwire.Txn, rec zkwire.TxnRecord) error {
	switch rec := rec.(type) {
	case *zkwire.TxnCreate:
		n, ok := r.missingACL[rec.Path]
		if !ok {
			return nil
		}
		delete(r.missingACL, rec.Path)
		late := *t
		late.Record = &zkwire.TxnSetACL{Path: rec.Path, ACL: rec.ACL, Version: n.Stat.Aversion}
		return r.to.Txn(&late)
	case *zkwire.TxnSetACL:
		delete(r.missingACL, rec.Path)
	case *zkwire.TxnDelete:
		delete(r.missingACL, rec.Path)
	case *zkwire.TxnCloseSession:
		for path, n := range r.missingACL {
			if n.Stat.EphemeralOwner == t.Session {
				delete(r.missingACL, path)
			}
		}
	}
	return nil
}
