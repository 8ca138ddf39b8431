package phase_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

type change func(*treetest.Builder)

// changing is a tree that changes once, at a given time.
type changing struct {
	*treetest.Builder
	at     time.Time
	change change
}

func (c *changing) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	if c.change != nil && !time.Now().Before(c.at) {
		c.change(c.Builder)
		c.change = nil
	}
	return c.Builder.Read(ctx, reads)
}

func migration(data []byte) change {
	return func(b *treetest.Builder) { b.Set(zkpaths.Migration, data) }
}

func claim(b *treetest.Builder) { krafttest.Claim(b, 1) }

func once(t *testing.T, changes ...change) (*treetest.Builder, phase.State) {
	b := krafttest.Base()
	for _, change := range changes {
		change(b)
	}
	c, err := zkmeta.Read(t.Context(), b)
	if err != nil {
		t.Fatal(err)
	}
	return b, phase.Of(c)
}

func TestPhases(t *testing.T) {
	const later = time.Second
	unclaimed, claimed, copied := migration(krafttest.Unclaimed()), migration(krafttest.Migration(-1)), migration(krafttest.Migration(20))
	remove := func(path string) change { return func(b *treetest.Builder) { b.Delete(path) } }
	deny := func(path string) change {
		return func(b *treetest.Builder) { b.Put(zkmeta.Znode{Path: path, Code: zkpaths.NoAuth}) }
	}
	for i, c := range []struct {
		given      []change
		then       change
		once, live string
		takes      time.Duration
	}{
		{nil, nil, "none", "none", 0},
		{[]change{migration(nil), claim}, nil, "null", "null", 0},
		{[]change{unclaimed}, nil, "prepared", "prepared", 0},
		{[]change{claimed, remove(zkpaths.Controller)}, nil, "prepared", "prepared", 0},
		{[]change{claimed, claim}, nil, "copying", "copying", 0},
		{[]change{copied, claim}, copied, "dual-write or silent", "dual-write", later},
		{[]change{copied, claim}, nil, "dual-write or silent", "silent", phase.Pulse},
		{[]change{copied}, copied, "rolled-back or split", "split", later},
		{[]change{copied, remove(zkpaths.Controller)}, nil, "rolled-back or split", "rolled-back", phase.Pulse},
		{[]change{claim}, nil, "half-cleared", "half-cleared", 0},
		{[]change{unclaimed, claim}, nil, "half-cleared", "half-cleared", phase.Pulse},
		{[]change{unclaimed, claim}, claimed, "half-cleared", "copying", later},
		{[]change{copied}, remove(zkpaths.Migration), "rolled-back or split", "none", later},
		{[]change{copied}, claim, "rolled-back or split", "silent", later + phase.Pulse},
		{[]change{migration([]byte("{"))}, nil, "unreadable", "unreadable", 0},
		{[]change{deny(zkpaths.Migration)}, nil, "unreadable", "unreadable", 0},
		{[]change{copied, deny(zkpaths.Controller)}, nil, "unreadable", "unreadable", 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, first := once(t, c.given...)
			start := time.Now()
			live, err := phase.Read(t.Context(), &changing{b, start.Add(later), c.then})
			if took := time.Since(start); err != nil || first.Name() != c.once || live.Name() != c.live || took != c.takes {
				t.Errorf("case %d: %s, then %s after %v (%v); want %s, then %s after %v", i, first.Name(), live.Name(), took, err, c.once, c.live, c.takes)
			}
		})
	}
}

func TestWatchKeepsToItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, first := once(t, claim, migration(krafttest.Migration(20)))
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		if got, err := first.Watch(ctx, b); err != nil || got != first {
			t.Errorf("with little time: %s, %v", got.Name(), err)
		}
		ctx, cancel = context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		if got, err := first.Watch(ctx, b); !errors.Is(err, context.Canceled) || got != first {
			t.Errorf("canceled: %s, %v", got.Name(), err)
		}
	})
}
