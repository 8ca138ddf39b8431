package zkserver

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
)

// Replay applies a logged transaction to a tree restored from a fuzzy snapshot, which may
// already contain its effects and later ones (spec/zookeeper.md §7). The tree is
// consistent once all transactions after the snapshot's zxid are replayed in order.
// Replay fires no watch and checks no ACL or version. It fails only for an unknown record
// or an invalid path.
func (t *Tree) Replay(txn *Txn) error {
	t.zxid = max(t.zxid, txn.Zxid)
	return t.replay(txn, txn.Record)
}

func (t *Tree) replay(txn *zkwire.Txn, record zkwire.TxnRecord) error {
	switch r := record.(type) {
	case *zkwire.TxnCreate:
		return t.replayCreate(txn, r)
	case *zkwire.TxnDelete:
		t.removeSubtree(r.Path, txn.Zxid)
	case *zkwire.TxnSetData:
		if id := t.find(r.Path); id != 0 {
			n := t.nodes.at(id)
			t.setData(id, n, r.Data)
			n.version, n.mzxid, n.mtime = r.Version, txn.Zxid, txn.Time
		}
	case *zkwire.TxnSetACL:
		if n := t.node(r.Path); n != nil {
			acl := t.acls.internOpen(r.ACL)
			t.acls.release(n.acl)
			n.acl = acl
			t.ensureExtra(n).aversion = r.Version
		}
	case *zkwire.TxnCreateSession:
		t.AddSession(txn.Session)
	case *zkwire.TxnCloseSession:
		t.replayClose(txn, r)
	case *zkwire.TxnMulti:
		return t.replayMulti(txn, r)
	case *zkwire.TxnCheck, *zkwire.TxnError:
	default:
		return fmt.Errorf("replay zxid 0x%x: a transaction of type %T is not known", txn.Zxid, record)
	}
	return nil
}

// replayMulti applies a multi unless one of its parts failed. Apache's log has the parts
// before the failing one as if they had succeeded.
func (t *Tree) replayMulti(txn *zkwire.Txn, m *zkwire.TxnMulti) error {
	for _, p := range m.Parts {
		if _, failed := p.(*zkwire.TxnError); failed {
			return nil
		}
	}
	for _, p := range m.Parts {
		if err := t.replay(txn, p); err != nil {
			return err
		}
	}
	return nil
}

// replayCreate raises the parent's counters even if the node exists: the snapshot may
// have saved the parent before the create and the node after it. It never lowers them.
func (t *Tree) replayCreate(txn *zkwire.Txn, r *zkwire.TxnCreate) error {
	if fault := pathFault(r.Path); fault != "" {
		return fmt.Errorf("replay zxid 0x%x, create %q: the path %s", txn.Zxid, r.Path, fault)
	}
	above, name := split(r.Path)
	aboveID := t.find(above)
	if aboveID == 0 {
		return nil // the snapshot already reflects the parent's later deletion
	}
	h := t.index.hash(r.Path)
	there := t.search(h, r.Path) != 0
	e := t.ensureExtra(t.nodes.at(aboveID))
	switch {
	case r.ParentCreated == -1 && e.created >= 0: // old logs lack the count
		if !there {
			e.created++
		}
	case r.ParentCreated-e.created > 0: // subtract, because the count may wrap around
		e.created = r.ParentCreated
	}
	e.pzxid = max(e.pzxid, txn.Zxid)
	if there {
		return nil
	}
	id, n := t.insert(h, aboveID, r.Path, name, r.Data, t.acls.internOpen(r.ACL))
	n.czxid, n.mzxid, n.ctime, n.mtime = txn.Zxid, txn.Zxid, txn.Time, txn.Time
	switch {
	case r.Op == zkwire.OpCreateContainer:
		t.setMode(id, n, Container, 0)
	case r.Op == zkwire.OpCreateTTL:
		t.setMode(id, n, PersistentTTL, r.TTL)
	case r.Ephemeral:
		t.setMode(id, n, Ephemeral, txn.Session)
	}
	return nil
}

// removeSubtree removes a node and its descendants, which later transactions will
// recreate. It updates the parent's pzxid even if the node is already gone.
func (t *Tree) removeSubtree(path string, zxid int64) {
	if path == "" || path == "/" || path[0] != '/' {
		return
	}
	above, _ := split(path)
	parent := t.node(above)
	if parent == nil {
		return
	}
	e := t.ensureExtra(parent)
	e.pzxid = max(e.pzxid, zxid)
	h := t.index.hash(path)
	id := t.search(h, path)
	if id == 0 {
		return
	}
	n := t.nodes.at(id)
	for _, kid := range slices.Clone(t.children(n)) {
		t.removeSubtree(t.path(kid), zxid)
	}
	t.unlink(h, id, n, path)
	t.free(id)
	t.compact()
}

func (t *Tree) replayClose(txn *zkwire.Txn, r *zkwire.TxnCloseSession) {
	for _, p := range r.Paths {
		t.removeSubtree(p, txn.Zxid)
	}
	if s := t.sessions[txn.Session]; s != nil {
		for _, o := range t.paths(s.owned) {
			t.removeSubtree(o.path, txn.Zxid)
		}
	}
	delete(t.sessions, txn.Session)
}
