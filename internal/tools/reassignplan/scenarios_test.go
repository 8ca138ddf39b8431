package reassignplan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/internal/tools/rehearsal"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

type ids = treetest.IDs

type fataler interface {
	Helper()
	Fatalf(string, ...any)
}

var (
	replicas = placement.Options{Replicas: true}
	four     = ids{21, 22, 23, 24}
)

func read(t fataler, tree *zkmeta.Tree) *zkmeta.Cluster {
	c, err := zkmeta.Read(context.Background(), tree)
	if err != nil {
		t.Fatalf("%v", err)
	}
	return c
}

func generate(t fataler, tree *zkmeta.Tree, goals Goals) *Report {
	r, err := Generate(context.Background(), read(t, tree), goals)
	if err != nil {
		t.Fatalf("%v", err)
	}
	return r
}

// execute lets the controller carry out moves.
func execute(t fataler, tree *zkmeta.Tree, moves []zkpaths.Reassignment) *rehearsal.Report {
	r, err := rehearsal.Run(context.Background(), tree, rehearsal.Reassign{Moves: moves}, rehearsal.Options{Settings: rehearsal.DefaultSettings(), After: true})
	if err != nil || !*r.Accepted {
		t.Fatalf("%v: %+v", err, r)
	}
	return r
}

func equal(t fataler, want string, got ...any) {
	t.Helper()
	if text := strings.TrimSpace(fmt.Sprintln(got...)); text != want {
		t.Fatalf("got %s, want %s", text, want)
	}
}

func found(t fataler, r *Report, name, about, says string) {
	t.Helper()
	if !slices.ContainsFunc(r.Findings, func(f report.Finding) bool {
		return f.Name == name && f.About == about && strings.Contains(f.Says, says)
	}) {
		t.Fatalf("no %s about %s with %q: %+v", name, about, says, r.Findings)
	}
}

// loads returns the replicas of each broker after the plan.
func loads(r *Report) (n []int) {
	for _, id := range slices.Sorted(maps.Keys(r.Spread)) {
		n = append(n, r.Spread[id].After.Replicas)
	}
	return n
}

func sorted(n []int) []int { return slices.Sorted(slices.Values(n)) }

func paySizes(list ...int64) Conditions {
	sizes := planfile.Sizes{}
	for i, n := range list {
		sizes[kafka.TopicPartition{Topic: "pay", Partition: int32(i)}] = n
	}
	return Conditions{Sizes: sizes}
}

func TestRequiredMoves(t *testing.T) {
	k := treetest.Uneven().Tree
	t.Run("decommission", func(t *testing.T) {
		r := generate(t, k, Goals{Decommission: ids{24}, Brokers: four[:3]})
		equal(t, "2 [{pay-2 [23 24]} {pay-3 [24 22]}] [4 4 4 0]", r.Cost.Copies, r.Folder.All.Back, loads(r))
	})
	t.Run("higher replication factor", func(t *testing.T) {
		r := generate(t, k, Goals{Factor: 3, Brokers: four})
		equal(t, "6 [3 6 6 3]", r.Cost.Copies, loads(r))
		for i, m := range r.Folder.All.Moves {
			equal(t, fmt.Sprint(r.Folder.All.Back[i].Replicas, 3), m.Replicas[:2], len(m.Replicas))
		}
	})
	t.Run("two racks are left", func(t *testing.T) {
		r := generate(t, k, Goals{Decommission: ids{23}, Brokers: ids{21, 22, 24}})
		equal(t, "3 [3 6 0 3]", r.Cost.Copies, loads(r))
		found(t, r, "uneven-racks", "broker 22", "all 6")
	})
	t.Run("lower replication factor", func(t *testing.T) {
		b := treetest.Uneven()
		b.State("pay", 0, 22, 21, 22)
		r := generate(t, b.Tree, Goals{Factor: 1})
		equal(t, "0 [{pay-0 [22]} {pay-1 [22]} {pay-2 [23]} {pay-3 [24]} {pay-4 [21]} {pay-5 [21]}]", r.Cost.Copies, r.Folder.All.Moves)
	})
	t.Run("one of ten brokers retires", func(t *testing.T) {
		tree := treetest.Large(10, 30).Tree
		r := generate(t, tree, Goals{Decommission: ids{4}})
		equal(t, "9 3", r.Cost.Copies, r.Cost.Leaders)
		for name, m := range execute(t, tree, r.Folder.All.Moves).Moves {
			if m.LeaderBefore != 4 && (m.LeaderAfter != m.LeaderBefore || m.PreferredAfter != m.PreferredBefore) {
				t.Errorf("%s: %+v", name, m)
			}
		}
	})
	t.Run("racks", func(t *testing.T) {
		b := treetest.Uneven()
		b.Topic("one", ids{21, 24})
		r := generate(t, b.Tree, Goals{Balance: placement.Options{Racks: true}})
		equal(t, "1 [{one-0 [21 24]}] 1", r.Cost.Copies, r.Folder.All.Back, r.Spread[25].After.Replicas)
	})
	t.Run("from scratch", func(t *testing.T) {
		b := treetest.Large(3, 0)
		b.Topic("t", ids{3}, ids{1}, ids{2})
		equal(t, "[{t-0 [1]} {t-1 [2]} {t-2 [3]}]", generate(t, b.Tree, Goals{Balance: placement.Options{FromScratch: true}}).Folder.All.Moves)
	})
}

func TestBalance(t *testing.T) {
	k := treetest.Uneven().Tree
	even := generate(t, k, Goals{Balance: replicas})
	t.Run("balance replicas", func(t *testing.T) {
		equal(t, "2 2 [2 2 2 3 3]", even.Cost.Copies, even.Spread[25].After.Replicas, sorted(loads(even)))
	})
	t.Run("balance leaders", func(t *testing.T) {
		r := generate(t, k, Goals{Balance: placement.Options{Leaders: true}, Brokers: four})
		leads := func(id kafka.BrokerID) int { return r.Spread[id].After.Leaders }
		equal(t, "0 1 2 2 1 1", r.Cost.Copies, len(r.Proposed.Partitions), leads(21), leads(22), leads(23), leads(24))
	})
	t.Run("balance over listed brokers", func(t *testing.T) {
		r := generate(t, k, Goals{Balance: replicas, Brokers: four})
		equal(t, "1 [3 3 3 3]", r.Cost.Copies, loads(r))
	})
	t.Run("already balanced", func(t *testing.T) {
		r := generate(t, execute(t, k, even.Folder.All.Moves).After, Goals{Balance: replicas})
		equal(t, "[] 0", r.Proposed.Partitions, r.Exit.Code())
		found(t, r, "nothing-to-do", "plan", "")
	})
	t.Run("max moves", func(t *testing.T) {
		goals := Goals{Balance: replicas, Max: Limit{Moves: 1}}
		first := generate(t, k, goals)
		found(t, first, "limit-reached", "plan", "1 of 2")
		half := execute(t, k, first.Folder.All.Moves).After
		second := generate(t, half, goals)
		end := generate(t, execute(t, half, second.Folder.All.Moves).After, goals)
		equal(t, "1 1 0 [2 2 2 3 3]", first.Cost.Copies, second.Cost.Copies, end.Cost.Copies, sorted(loads(end)))
	})
	t.Run("balance bytes", func(t *testing.T) {
		r := generate(t, k, Goals{Balance: placement.Options{Bytes: true}, Conditions: paySizes(10, 1, 1, 1, 1, 1)})
		equal(t, "0 10 10", r.Cost.ByPartition[kafka.TopicPartition{Topic: "pay"}], r.Spread[21].After.Bytes, r.Spread[22].After.Bytes)
	})
	t.Run("the smallest is copied", func(t *testing.T) {
		b := treetest.Large(2, 0)
		b.Topic("pay", ids{1}, ids{1}, ids{1})
		equal(t, "[{pay-1 [2]}]", generate(t, b.Tree, Goals{Balance: replicas, Conditions: paySizes(5, 2, 9)}).Folder.All.Moves)
	})
}

func TestFindings(t *testing.T) {
	t.Run("too few brokers", func(t *testing.T) {
		r := generate(t, treetest.Uneven().Tree, Goals{Factor: 6})
		found(t, r, "too-few-brokers", "pay", "5")
		equal(t, "1", r.Exit.Code())
	})
	t.Run("mixed racks", func(t *testing.T) {
		b := treetest.Uneven()
		b.Broker(22, "")
		r, ignoring := generate(t, b.Tree, Goals{Balance: replicas}), generate(t, b.Tree, Goals{Balance: replicas, IgnoreRacks: true})
		found(t, r, "mixed-racks", "brokers", "22")
		equal(t, "false true 2", *r.Accepted, *ignoring.Accepted, ignoring.Cost.Copies)
	})
	t.Run("topic marked for deletion", func(t *testing.T) {
		b := treetest.Healthy()
		b.Set(zkpaths.DeleteTopics+"/log", nil)
		r := generate(t, b.Tree, Goals{Balance: replicas})
		equal(t, "[log] [pay]", r.Skipped, r.Topics)
	})
	t.Run("fewer replicas", func(t *testing.T) {
		b := treetest.Large(3, 0)
		b.Topic("thin", ids{1})
		b.Topic("wide", ids{1, 2, 3}, ids{2, 3, 1})
		r := generate(t, b.Tree, Goals{Factor: 2})
		found(t, r, "fewer-replicas", "wide", "drops to 2")
		equal(t, "1 0", len(r.Findings), r.Exit.Code())
	})
	t.Run("replicas remain", func(t *testing.T) {
		b := treetest.Large(2, 0)
		b.Topic("a", ids{1})
		b.Topic("b", ids{1}, ids{1})
		found(t, generate(t, b.Tree, Goals{Decommission: ids{1}, Topics: []string{"a"}}), "replicas-remain", "broker 1", "2 replicas")
		equal(t, "[]", generate(t, b.Tree, Goals{Decommission: ids{1}}).Findings)
	})
	t.Run("the only replica is offline", func(t *testing.T) {
		b := treetest.Large(3, 0)
		b.Topic("a", ids{1})
		b.Topic("b", ids{1})
		b.State("b", 0, kafka.NoLeader, 1)
		r := generate(t, b.Tree, Goals{Decommission: ids{1}})
		equal(t, "5 true 1", r.Exit.Code(), *r.Accepted, len(r.Folder.All.Moves))
		for _, limited := range []Goals{{Topics: []string{"a"}}, {Max: Limit{Moves: 1}}, {Max: Limit{Bytes: 1}}} {
			limited.Decommission = ids{1}
			equal(t, "0", generate(t, b.Tree, limited).Exit.Code())
		}
	})
	t.Run("names", func(t *testing.T) {
		b := treetest.Uneven()
		b.Delete(zkpaths.BrokerPath(24))
		r := generate(t, b.Tree, Goals{Topics: []string{"p*", "pay", "x*"}, Brokers: ids{21, 22, 24, 99}})
		found(t, r, "broker-down", "broker 24", "")
		found(t, r, "unknown-broker", "broker 99", "")
		found(t, r, "unknown-partition", "x*", "")
		found(t, r, "offline-partition", "pay-3", "")
		equal(t, "[pay]", r.Topics)
	})
	t.Run("half unreadable", func(t *testing.T) {
		b := treetest.Healthy()
		b.Set(zkpaths.TopicPath("log"), []byte("{"))
		r := generate(t, b.Tree, Goals{Factor: 2})
		equal(t, "incomplete [log] 2", r.Exit, r.Skipped, len(r.Proposed.Partitions))
	})
}

func TestCostEqualsThatOfAFullRehearsal(t *testing.T) {
	k, on := treetest.Uneven().Tree, paySizes(1, 1, 3<<20)
	on.Throttle, on.Settings = 1<<20, rehearsal.DefaultSettings()
	on.Settings.Origins = map[string]string{"inter.broker.protocol.version": "flag"}
	r := generate(t, k, Goals{Decommission: ids{24}, Brokers: four[:3], Conditions: on})
	full, writes, requests := execute(t, k, r.Folder.All.Moves), 0, 0
	for _, n := range full.Writes {
		writes += n
	}
	for _, q := range full.Requests {
		requests += q.LeaderAndISR + q.UpdateMetadata + q.StopReplica
	}
	equal(t, fmt.Sprintf("copies 2 replicas, 3 MiB; broker 21 receives the most, 3 MiB; changes 1 preferred leader; 3 s at 1 MiB/s; "+
		"%d znode writes when submitted to a broker; the median size is assumed for 1 partition", writes), r.Cost)
	equal(t, fmt.Sprint(requests), *r.Cost.Requests)
}

// The request znode and the ISR notifications of old protocol versions cost writes of their own.
func TestCostAgreesWithThePrintedRehearsal(t *testing.T) {
	for _, c := range []struct {
		byZnode, old bool
		want         string
	}{
		{true, false, "23 znode writes when submitted through ZooKeeper"},
		{false, false, "20 znode writes when submitted to a broker"},
		{true, true, "27 znode writes when submitted through ZooKeeper"},
	} {
		b := treetest.Uneven()
		b.Set(zkpaths.Feature, fmt.Appendf(nil, `{"version":2,"status":%d,"features":{}}`, map[bool]int{false: 1}[c.old]))
		b.Set(zkpaths.LogDirNotifications, nil)
		plan := generate(t, b.Tree, Goals{Decommission: ids{24}, Brokers: four[:3], Conditions: Conditions{ByZnode: c.byZnode}})
		r, err := rehearsal.Run(t.Context(), b.Tree, rehearsal.Reassign{Moves: plan.Folder.All.Moves},
			rehearsal.Options{Settings: rehearsal.DefaultSettings(), ByZnode: c.byZnode, InferRelease: true})
		if err != nil {
			t.Fatal(err)
		}
		var rehearsed strings.Builder
		if err := r.Print(&rehearsed, report.Style{}); err != nil {
			t.Fatal(err)
		}
		for _, text := range []string{plan.Cost.String(), rehearsed.String()} {
			if !strings.Contains(text, c.want) {
				t.Errorf("%q is missing from:\n%s", c.want, text)
			}
		}
	}
}

func TestEvenTotalsHideASkewedTopic(t *testing.T) {
	b := treetest.Large(2, 0)
	b.Topic("busy", ids{1}, ids{1})
	b.Topic("idle", ids{2}, ids{2})
	found(t, generate(t, b.Tree, Goals{Balance: replicas}), "nothing-to-do", "plan", "name only that topic")
	equal(t, "[1 1]", loads(generate(t, b.Tree, Goals{Balance: replicas, Topics: []string{"busy"}})))
}
