package zkclient

import (
	"context"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// callCounter is a Store whose answers have the number of the call as their version.
type callCounter struct {
	calls int32
	err   error
}

func (s *callCounter) Read(_ context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	s.calls++
	return slices.Repeat([]zkpaths.Node{{Stat: zkpaths.Stat{Version: s.calls}}}, len(reads)), s.err
}

func (*callCounter) Write(context.Context, int32, []zkpaths.Write) ([]zkpaths.Outcome, error) {
	return nil, nil
}

func (*callCounter) Transact(context.Context, []zkpaths.Write) ([]zkpaths.Outcome, error) {
	return nil, nil
}

func TestWhatIsReadAheadServesOnce(t *testing.T) {
	ctx := t.Context()
	a, b := zkpaths.Read{Path: "/a"}, zkpaths.Read{Path: "/b"}
	for name, c := range map[string]struct {
		between func(*readAheadStore)
		reads   []zkpaths.Read
		kept    bool
	}{
		"listed":        {func(*readAheadStore) {}, []zkpaths.Read{b, a}, true},
		"listed twice":  {func(s *readAheadStore) { s.Read(ctx, []zkpaths.Read{b}) }, []zkpaths.Read{b}, true},
		"used":          {func(s *readAheadStore) { s.Read(ctx, []zkpaths.Read{a}) }, []zkpaths.Read{a}, false},
		"partly listed": {func(*readAheadStore) {}, []zkpaths.Read{a, {Path: "/c"}}, false},
		"with a watch":  {func(*readAheadStore) {}, []zkpaths.Read{{Path: "/a", Watch: true}}, false},
		"write":         {func(s *readAheadStore) { s.Write(ctx, 0, nil) }, []zkpaths.Read{a}, false},
		"transaction":   {func(s *readAheadStore) { s.Transact(ctx, nil) }, []zkpaths.Read{a}, false},
		"failure": {func(s *readAheadStore) {
			s.session.(*callCounter).err = zkpaths.ErrSessionExpired
			s.Fetch(ctx, []zkpaths.Read{b})
		}, []zkpaths.Read{a}, false},
	} {
		s := newReadAheadStore(&callCounter{})
		s.Fetch(ctx, []zkpaths.Read{a, b, b})
		c.between(s)
		if nodes, _ := s.Read(ctx, c.reads); len(nodes) != len(c.reads) || (nodes[0].Stat.Version == 1) != c.kept {
			t.Errorf("%s: got %+v; want what was read ahead: %t", name, nodes, c.kept)
		}
	}
}
