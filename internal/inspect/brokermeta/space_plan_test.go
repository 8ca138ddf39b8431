package brokermeta

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Broker 1 has t-0 and t-1, and broker 2 has t-2 in /a. Each has 300 bytes. No broker reports t-3.
func TestShortages(t *testing.T) {
	tree := treetest.New()
	tree.Topic("t", treetest.IDs{1}, treetest.IDs{1}, treetest.IDs{2}, treetest.IDs{1})
	zk, err := zkmeta.Read(t.Context(), tree.Tree)
	if err != nil {
		t.Fatal(err)
	}
	tp := func(n int32) kafka.TopicPartition { return kafka.TopicPartition{Topic: "t", Partition: n} }
	log := func(n int32) Replica { return Replica{TopicPartition: tp(n), Size: 300} }
	free := func(n int64) Volume { return Volume{1000, n} }
	type targets = map[int32]kafka.BrokerID
	for name, c := range map[string]struct {
		a, b Volume // of broker 2
		plan targets
		dir  string
		want string
	}{
		"it fits":                          {a: free(400), plan: targets{0: 2}},
		"it barely fits":                   {a: free(320), plan: targets{0: 2}, want: "may fill"},
		"it does not fit":                  {a: free(299), plan: targets{0: 2}, want: "cannot fit"},
		"each fits, but not both":          {a: free(400), plan: targets{0: 2, 1: 2}, want: "cannot fit"},
		"it fits once another has left":    {a: free(100), plan: targets{0: 2, 2: 1}, want: "may fill"},
		"a full disk only loses replicas":  {a: free(1), plan: targets{2: 1}},
		"a full disk keeps its replica":    {a: free(1), plan: targets{2: 2}},
		"one of two directories has room":  {a: free(100), b: free(900), plan: targets{0: 2}, want: "may fill"},
		"the plan names the one with room": {a: free(100), b: free(900), plan: targets{0: 2}, dir: "/b"},
		"the plan names the other":         {a: free(100), b: free(900), plan: targets{0: 2}, dir: "/a", want: "cannot fit"},
		"two may share a volume":           {a: free(400), b: free(400), plan: targets{0: 2, 1: 2}, want: "may fill"},
		"a replica cannot be split":        {a: free(200), b: free(200), plan: targets{0: 2}, want: "cannot fit"},
		"between its own directories":      {a: free(600), b: free(200), plan: targets{2: 2}, dir: "/b", want: "cannot fit"},
		"a memory limit":                   {a: VolumeOf("memory", kafka.NoError, 1000, 1), plan: targets{0: 2}},
		"before Kafka 3.3":                 {a: Volume{-1, -1}, plan: targets{0: 2}, want: "not checked: the free disk space of broker 2"},
		"a silent broker":                  {plan: targets{0: 3}, want: "not checked: the free disk space of broker 3"},
		"a leader without a size":          {a: free(400), plan: targets{3: 2}, want: "not checked: whether all copies fit on broker 2"},
	} {
		answers := &Cluster{Brokers: []Broker{
			{ID: 1, LogDirs: Known([]LogDir{{Path: "/a", Replicas: []Replica{log(0), log(1)}, Volume: free(400)}})},
			{ID: 2, LogDirs: Known([]LogDir{{Path: "/a", Replicas: []Replica{log(2)}, Volume: c.a}, {Path: "/b", Volume: c.b}})},
		}}
		var moves []zkpaths.Reassignment
		dirs := map[kafka.TopicPartition]map[kafka.BrokerID]string{}
		for n, id := range c.plan {
			moves = append(moves, zkpaths.Reassignment{Partition: tp(n), Replicas: treetest.IDs{id}})
			dirs[tp(n)] = map[kafka.BrokerID]string{id: c.dir}
		}
		shortages, gaps := answers.Shortages(zk, [][]zkpaths.Reassignment{moves}, dirs)
		got := ""
		for _, s := range shortages {
			got += s.Says
			if s.Broker != 2 || s.Certain != (c.want == "cannot fit") {
				t.Errorf("%s: %+v", name, s)
			}
		}
		for _, gap := range gaps {
			got += "not checked: " + gap.What
		}
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// Broker 2 has room for t-0 only after t-1 has left it.
func TestShortagesOfBatchesAndRunningMoves(t *testing.T) {
	tree := treetest.New()
	tree.Topic("t", treetest.IDs{1}, treetest.IDs{2})
	zk, err := zkmeta.Read(t.Context(), tree.Tree)
	if err != nil {
		t.Fatal(err)
	}
	arrives := zkpaths.Reassignment{Partition: kafka.TopicPartition{Topic: "t"}, Replicas: treetest.IDs{2}}
	leaves := zkpaths.Reassignment{Partition: kafka.TopicPartition{Topic: "t", Partition: 1}, Replicas: treetest.IDs{1}}
	disk := func(has zkpaths.Reassignment, free int64) []LogDir {
		return []LogDir{{Path: "/a", Replicas: []Replica{{TopicPartition: has.Partition, Size: 300}}, Volume: Volume{1000, free}}}
	}
	answers := &Cluster{Brokers: []Broker{{ID: 1, LogDirs: Known(disk(arrives, 700))}, {ID: 2, LogDirs: Known(disk(leaves, 100))}}}
	want := func(name string, certain bool, batches ...[]zkpaths.Reassignment) {
		if found, _ := answers.Shortages(zk, batches, nil); len(found) != 1 || found[0].Certain != certain {
			t.Errorf("%s: got %#v, want one with Certain %t", name, found, certain)
		}
	}
	want("the first batch frees room", false, []zkpaths.Reassignment{leaves}, []zkpaths.Reassignment{arrives})
	want("room is freed too late", true, []zkpaths.Reassignment{arrives}, []zkpaths.Reassignment{leaves})
	zk.Partition(arrives.Partition).ReplicaAssignment = kafka.ReplicaAssignment{Replicas: treetest.IDs{2, 1}, Adding: treetest.IDs{2}, Removing: treetest.IDs{1}}
	want("the copy is running already", false, []zkpaths.Reassignment{arrives})
}
