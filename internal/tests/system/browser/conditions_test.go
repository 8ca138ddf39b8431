package browser

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
)

// described returns the partitions that "topics describe" selects with a flag.
func (s *server) described(flag string) (names []string) {
	s.t.Helper()
	var topics []struct {
		Name       string `json:"topic"`
		Partitions []struct{ Partition int }
	}
	s.decode(&topics, "topics", "describe", flag)
	for _, t := range topics {
		for _, p := range t.Partitions {
			names = append(names, fmt.Sprintf("%s-%d", t.Name, p.Partition))
		}
	}
	return names
}

// reassigned returns the partitions of "reassign list".
func (s *server) reassigned() (names []string) {
	s.t.Helper()
	var moves []struct{ Partition string }
	s.decode(&moves, "reassign", "list")
	for _, m := range moves {
		names = append(names, m.Partition)
	}
	return names
}

// decode runs a command on the cluster's ZooKeeper, and reads its JSON.
func (s *server) decode(into any, args ...string) {
	s.t.Helper()
	out := run(s.t, program, append(args, "--zookeeper", s.zooKeeper, "-o", "json")...)
	if err := json.Unmarshal([]byte(out), into); err != nil {
		s.t.Fatalf("%v: %v\n%s", args, err, out)
	}
}

func TestStateFiltersSelectWhatTheCommandsDo(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--brokers", "5")
	dev.createTopic("orders", "1:2,1:3,3:4,2:3,1:2,4:3")
	dev.createTopic("old", "1:4")
	run(t, program, "topics", "create", "--yes", "--bootstrap-server", dev.brokers, "--topic", "strict", "--replica-assignment", "1:3,1:2,2:4",
		"--config", "min.insync.replicas=2")
	p := open(t, dev.host, "/")
	p.seesWell(10)
	dev.fault("kill", 3)
	dev.fault("kill", 4)
	p.untilText("#health", "2 partitions have no leader")
	dev.fault("pause", 5)
	dev.write("/admin/reassign_partitions", `{"version":1,"partitions":[
		{"topic":"orders","partition":1,"replicas":[1,5]}, {"topic":"orders","partition":2,"replicas":[1,2]},
		{"topic":"orders","partition":4,"replicas":[1,9]}, {"topic":"strict","partition":0,"replicas":[1,4]}]}`)
	dev.write("/admin/delete_topics/old", "")
	p.sees("that the deletion and the reassignments wait", func(s screen) bool {
		return s.row("old-0").roles(1) == "offline" && s.says("reassignment of orders-4 waits")
	})

	// The lists are written out too, so that the test cannot pass on a cluster in which nothing overlaps.
	filters := []struct {
		state           string
		command, wanted []string
	}{
		{"leaderless", dev.described("--unavailable-partitions"), []string{"old-0", "orders-2", "orders-5"}},
		{"under-min-isr", dev.described("--under-min-isr-partitions"), []string{"old-0", "orders-2", "orders-5", "strict-0", "strict-2"}},
		{"under-replicated", dev.described("--under-replicated-partitions"),
			[]string{"old-0", "orders-1", "orders-2", "orders-3", "orders-5", "strict-0", "strict-2"}},
		{"moving", dev.reassigned(), []string{"orders-1", "orders-2", "orders-4", "strict-0"}},
	}
	for _, f := range filters {
		if slices.Sort(f.command); !slices.Equal(f.command, f.wanted) {
			t.Fatalf("the command for %s lists %v, want %v", f.state, f.command, f.wanted)
		}
	}
	for _, host := range []string{dev.host, startDashboard(t, "--zookeeper", dev.zooKeeper).host} {
		p := open(t, host, "/partitions")
		for _, f := range filters {
			eval[bool](p, `((e) => { e.value = %s; return e.dispatchEvent(new Event("input", {bubbles: true})) })(document.querySelector("[name=condition]"))`, f.state)
			p.until(`[...document.querySelectorAll("#map tbody tr")].map((e) => e.dataset.key).join() == %s.join()`, f.command)
		}
		p.untilText(`tr[data-key="orders-1"]`, "under-replicated")
		p.untilText(`tr[data-key="orders-1"]`, "being reassigned")
	}
}
