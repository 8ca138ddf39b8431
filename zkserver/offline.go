package zkserver

import (
	"errors"
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkfiles"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
)

// ReadOptions says which files ReadTree reads. For its fields, run:
//
//	go doc github.com/zkcontroller/zkcontroller/internal/protocol/zkfiles ReadOptions
type ReadOptions = zkfiles.ReadOptions

// Txn is a transaction of a server's log. For its fields, run:
//
//	go doc github.com/zkcontroller/zkcontroller/internal/protocol/zkwire Txn
type Txn = zkwire.Txn

// ReadTree returns the tree in a server's files, which it does not change. If
// before is not nil, it is called with each logged transaction and the tree that
// the transaction is about to be replayed on. An error from it ends the read.
func ReadTree(o ReadOptions, before func(*Tree, *Txn) error) (*Tree, error) {
	r := &recovery{before: before}
	zxid, err := zkfiles.Read(o, r)
	if err != nil {
		return nil, err
	}
	r.tree.AdvanceZxid(zxid)
	r.tree.RemoveOrphans()
	return r.tree, nil
}

// WriteTree makes t the contents of a new data folder, for a Server or for
// Apache ZooKeeper. Sessions and their ephemeral nodes are left out.
func WriteTree(dataDir string, t *Tree) (err error) {
	store, err := zkfiles.Open(zkfiles.Options{DataDir: dataDir, ForceSync: true})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	if !store.NeedsSnapshot() {
		return fmt.Errorf("%s already has ZooKeeper data; name a new folder", dataDir)
	}
	w, err := store.BeginSnapshot(t.Zxid())
	if err != nil {
		return err
	}
	t.Walk(func(n Saved) {
		if n.Mode != Ephemeral {
			_ = w.Node(fileNode(&n)) // Commit returns the error
		}
	})
	return w.Commit()
}
