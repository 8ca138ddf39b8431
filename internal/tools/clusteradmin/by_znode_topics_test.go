package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// meteredStore counts the znodes that are read, the listings of all topics, and the calls that write.
type meteredStore struct {
	*sim.Store
	reads, listings, writes int
}

func (s *meteredStore) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	s.reads += len(reads)
	for _, r := range reads {
		if r.Op == zkpaths.GetChildren && r.Path == zkpaths.BrokerTopics {
			s.listings++
		}
	}
	return s.Store.Read(ctx, reads)
}

func (s *meteredStore) Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	s.writes++
	return s.Store.Write(ctx, fence, writes)
}

func (s *meteredStore) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	s.writes++
	return s.Store.Transact(ctx, writes)
}

func meteredAdmin(t *testing.T, extraPaths ...string) (ByZnode, *meteredStore) {
	store := &meteredStore{Store: sim.NewStore(sim.NewZooKeeper(), func(zkpaths.Notice) {})}
	for _, path := range append(zkpaths.PersistentPaths(kafka.V3_9IV0), extraPaths...) {
		if _, err := createOnly(t.Context(), store, path, nil); err != nil {
			t.Fatal(err)
		}
	}
	return ByZnode{Store: store, Version: kafka.V3_9IV0, Creator: new(adminzk.Creator)}, store
}

var onBrokerOne = NewTopic{Assignment: [][]kafka.BrokerID{{1}}}

func TestByZnodeChangesTopicsAtLinearCost(t *testing.T) {
	const batches = 20
	ctx := t.Context()
	admin, store := meteredAdmin(t)
	var names []string
	for i := range batches * TopicsPerBatch(1) {
		names = append(names, fmt.Sprint("topic.", i))
	}
	for _, step := range []struct {
		name  string
		apply func([]string) TopicErrors
	}{
		{"create", func(names []string) TopicErrors { return admin.CreateTopics(ctx, names, onBrokerOne) }},
		{"configure", func(names []string) TopicErrors {
			return admin.ConfigureTopics(ctx, names, map[string]string{"retention.ms": "1"}, nil)
		}},
		{"grow", func(names []string) TopicErrors { return admin.GrowTopics(ctx, names, 2, [][]kafka.BrokerID{{1}, {1}}) }},
		{"delete", func(names []string) TopicErrors { return admin.DeleteTopics(ctx, names) }},
	} {
		*store = meteredStore{Store: store.Store}
		for batch := range Batches(ctx, names, TopicsPerBatch(1)) {
			for name, err := range step.apply(batch) {
				if err != nil {
					t.Fatalf("%s %s: %v", step.name, name, err)
				}
			}
		}
		if store.reads > 7*len(names) || store.listings > 2*batches || store.writes > 2*batches {
			t.Errorf("%s: %d reads, %d listings and %d writes for %d topics", step.name, store.reads, store.listings, store.writes, len(names))
		}
	}
}

func TestByZnodeGivesEachTopicItsOwnResult(t *testing.T) {
	ctx := t.Context()
	admin, store := meteredAdmin(t, zkpaths.TopicConfigPath("left-over"))
	if err := admin.CreateTopics(ctx, []string{"o.ld"}, onBrokerOne)["o.ld"]; err != nil {
		t.Fatal(err)
	}
	want := func(errs TopicErrors, texts map[string]string) {
		t.Helper()
		for name, text := range texts {
			if got := fmt.Sprint(errs[name]); !strings.Contains(got, text) {
				t.Errorf("%s: got %s, want %s", name, got, text)
			}
		}
	}
	const ok, fault, missing = "<nil>", "fault injected", "no such topic"

	store.Inject(sim.Fault{Op: "create", Path: zkpaths.TopicPath("refused"), Code: zkpaths.Failed})
	store.Inject(sim.Fault{Op: "create", Path: zkpaths.TopicPath("last"), Effect: sim.LoseAnswer})
	want(admin.CreateTopics(ctx, []string{"a.b", "o.ld", "o_ld", "left-over", "refused", "a_b", "last"}, onBrokerOne),
		map[string]string{"a.b": ok, "o.ld": "exists", "o_ld": "collides", "left-over": ok, "refused": fault, "a_b": "collides", "last": ok})

	names := []string{"a.b", "refused", "left-over", "last"}
	results := map[string]string{"a.b": ok, "refused": missing, "left-over": fault, "last": ok}
	store.Inject(sim.Fault{Op: "set", Path: zkpaths.TopicConfigPath("left-over"), Code: zkpaths.Failed})
	want(admin.ConfigureTopics(ctx, names, map[string]string{"retention.ms": "1"}, nil), results)
	store.Inject(sim.Fault{Op: "set", Path: zkpaths.TopicPath("left-over"), Code: zkpaths.Failed})
	want(admin.GrowTopics(ctx, names, 2, [][]kafka.BrokerID{{1}, {1}}), results)
	store.Inject(sim.Fault{Op: "create", Path: zkpaths.DeleteTopicPath("left-over"), Code: zkpaths.Failed})
	want(admin.DeleteTopics(ctx, names), results)
	if err := admin.CreateTopics(ctx, names, onBrokerOne)["last"]; !errors.Is(err, errTopicDeleting) {
		t.Errorf("a marked topic: %v", err)
	}
}
