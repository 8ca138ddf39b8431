package sim

import (
	"errors"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/rules/lostwrite"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// A write whose answer was lost is applied once, and answered as package zkstore would.
func TestLostWriteIsLookedUp(t *testing.T) {
	for name, c := range map[string]struct {
		write    zkpaths.Write
		then     *zkpaths.Write // by another client, before the znode is looked up
		want     zkpaths.Code
		children int32 // of /a
	}{
		"create":                 {write: zkpaths.Write{Op: zkpaths.Create, Path: "/a/b"}, children: 1},
		"ephemeral":              {write: zkpaths.Write{Op: zkpaths.CreateEphemeral, Path: "/a/b"}, children: 1},
		"sequential":             {write: zkpaths.Write{Op: zkpaths.CreateSequential, Path: "/a/b"}, children: 1},
		"set":                    {write: zkpaths.Write{Op: zkpaths.Set, Path: "/a"}},
		"delete":                 {write: zkpaths.Write{Op: zkpaths.Delete, Path: "/a"}},
		"create of an old one":   {write: zkpaths.Write{Op: zkpaths.Create, Path: "/a"}, want: zkpaths.NodeExists},
		"set of another version": {write: zkpaths.Write{Op: zkpaths.Set, Path: "/a", Version: 4}, want: zkpaths.BadVersion},
		"set, then overwritten": {write: zkpaths.Write{Op: zkpaths.Set, Path: "/a"}, want: zkpaths.BadVersion,
			then: &zkpaths.Write{Op: zkpaths.Set, Path: "/a", Data: []byte("other"), Version: 1}},
	} {
		zk := NewZooKeeper()
		s, other := NewStore(zk, func(zkpaths.Notice) {}), NewStore(zk, func(zkpaths.Notice) {})
		write := func(s *Store, w zkpaths.Write) zkpaths.Code {
			out, err := s.Write(t.Context(), zkpaths.Unfenced, []zkpaths.Write{w})
			if err != nil {
				t.Fatal(err)
			}
			return out[0].Code
		}
		write(other, zkpaths.Write{Op: zkpaths.Create, Path: "/a"})
		if c.then != nil {
			s.After = func(Step) { write(other, *c.then) }
		}
		s.Inject(Fault{Effect: LoseAnswer})
		got := write(s, c.write)
		if n := s.read(zkpaths.Read{Op: zkpaths.Exists, Path: "/a"}); got != c.want || n.Stat.NumChildren != c.children {
			t.Errorf("%s: %s and %d children, want %s and %d", name, got, n.Stat.NumChildren, c.want, c.children)
		}
	}
}

// Other modules can only test for the server's code.
func TestRolledBackWriteMatchesBothErrors(t *testing.T) {
	store := NewStore(NewZooKeeper(), nil)
	store.Inject(Fault{Path: "/b", Code: zkpaths.Failed})
	out, err := store.Transact(t.Context(), []zkpaths.Write{{Op: zkpaths.Create, Path: "/a"}, {Op: zkpaths.Create, Path: "/b"}})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []error{zkserver.RuntimeInconsistency, lostwrite.ErrRolledBack} {
		if !errors.Is(out[0].Err, want) {
			t.Errorf("%q does not match %q", out[0].Err, want)
		}
	}
}
