package zkclient_test

import (
	"context"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/zkclient"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// tap notes the reads of each call.
type tap struct {
	zkclient.Store
	seen *[]reads
}

func (t tap) Read(ctx context.Context, rs reads) (nodes, error) {
	*t.seen = append(*t.seen, rs)
	return t.Store.Read(ctx, rs)
}

// An event log must go on after ZooKeeper has expired a session.
func TestATapSeesThePresentSessionAndTheNext(t *testing.T) {
	t.Parallel()
	f := newFixture(found)
	var seen []reads
	f.Session.SetTap(func(s zkclient.Store) zkclient.Store { return tap{s, &seen} })
	want := []reads{{{Path: "/present"}}, {{Path: "/next"}}}
	for _, call := range want {
		if _, err := f.Read(t.Context(), call); err != nil {
			t.Fatal(err)
		}
		f.Session.Connect(&zooKeeper{answers: nodes{found}})
	}
	if _, err := f.Read(t.Context(), nil); err != nil { // it must add no call to an event log
		t.Fatal(err)
	}
	if !slices.EqualFunc(seen, want, slices.Equal) {
		t.Errorf("the tap saw %v, want %v", seen, want)
	}
}

func TestKafkasOrderReadsAheadOnlyWhatIsNeeded(t *testing.T) {
	t.Parallel()
	read := zkpaths.Read{Path: dir}
	for _, kafkaOrder := range []bool{false, true} {
		f := newFixture(missing)
		f.Settings.KafkaOrder = kafkaOrder
		f.ReadAhead(t.Context(), reads{read})
		if _, ahead := f.Peek(read); ahead == kafkaOrder {
			t.Errorf("KafkaOrder %t: read ahead: %t", kafkaOrder, ahead)
		}
		if n, ok := f.PeekOrFetch(t.Context(), read); !ok || n.Code != zkpaths.NoNode {
			t.Errorf("KafkaOrder %t: PeekOrFetch = %v, %t; want ZooKeeper's answer", kafkaOrder, n.Code, ok)
		}
	}
}
