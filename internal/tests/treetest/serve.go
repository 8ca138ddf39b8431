package treetest

import (
	"net"
	"sync"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// Serve starts a ZooKeeper that has the tree and returns its address. Ephemeral
// nodes stay until they are deleted; those with the code NoAuth cannot be read.
func Serve(t testing.TB, tree *zkmeta.Tree) string {
	t.Helper()
	_, addr := Server(t, tree)
	return addr
}

// Server is like Serve, and also returns the server.
func Server(t testing.TB, tree *zkmeta.Tree) (*zkserver.Server, string) {
	t.Helper()
	s, err := zkserver.New(zkserver.Options{FourLetterWords: []string{"*"}})
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	t.Cleanup(func() {
		_ = s.Close() // it has no files
		serving.Wait()
	})
	s.Look(func(into *zkserver.Tree) { err = restore(into, tree) }) // safe without clients and files
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	serving.Go(func() { _ = s.Serve(l) }) // returns at Close
	return s, l.Addr().String()
}

func restore(into *zkserver.Tree, tree *zkmeta.Tree) error {
	for z := range tree.Below("/") {
		st := z.Stat
		saved := zkserver.Saved{Path: z.Path, Data: z.Data, ACL: zkserver.OpenACL(), Created: st.NumChildren, Stat: zkserver.Stat{
			Czxid: st.Czxid, Mzxid: st.Mzxid, Pzxid: st.Czxid, Ctime: st.Mtime, Mtime: st.Mtime, Version: st.Version, EphemeralOwner: st.EphemeralOwner}}
		if st.EphemeralOwner != 0 {
			saved.Mode = zkserver.Ephemeral
		}
		if z.Code == zkpaths.NoAuth {
			saved.ACL = []zkserver.ACL{{Perms: zkserver.PermAll, Scheme: "digest", ID: "kafka:unknown"}}
		}
		if err := into.Restore(saved); err != nil {
			return err
		}
		into.AdvanceZxid(st.Mzxid)
	}
	return nil
}

// Below returns a copy of the tree that lies below a chroot.
func Below(chroot string, tree *zkmeta.Tree) *zkmeta.Tree {
	moved := zkmeta.NewTree()
	for z := range tree.Below("/") {
		z.Path = chroot + z.Path
		moved.Put(z)
	}
	return moved
}
