// These tests run zkcontroller against ZooKeeper in containers. They are a separate module
// so that testcontainers and Docker's modules stay out of the project's go.mod, and keep the
// package name of internal/tests/system/kafka, whose helpers they link to. Run them with
//
//	go test -C internal/tests/system/docker -count=1 .

package kafka

import (
	"testing"
	"time"
)

// An ensemble loses its leader, then the controller is killed: topics keep
// leaders, writes go through, the standby takes over with the next epoch.
func TestEnsembleFailover(t *testing.T) {
	requireDocker(t)
	nodes := startEnsemble(t)
	zk := connectString(nodes)
	a := startController(t, zk, 1000)
	await(t, "controller 1000 elected", func() bool { s, ok := statusOf(t, zk); return ok && s.controlledBy(1000) })
	b := startController(t, zk, 1001)
	brokers := startEmulated(t, zk)
	await(t, "brokers registered", func() bool { s, ok := statusOf(t, zk); return ok && s.has(1, 2, 3) })
	must(t, "topics", "create", "--zookeeper", zk, "--topic", "before", "--partitions", "20", "--replication-factor", "3")
	await(t, "20 partitions led", func() bool { s, ok := statusOf(t, zk); return ok && s.Partitions == 20 && s.healthy() })
	first, _ := statusOf(t, zk)

	old := leaderOf(nodes)
	if old < 0 {
		t.Fatal("the ensemble has no leader")
	}
	nodes[old].killNow(t)
	await(t, "another ZooKeeper leads", func() bool { l := leaderOf(nodes); return l >= 0 && l != old })
	await(t, "a topic is created through the new leader", func() bool {
		_, code := zkc(t, "topics", "create", "--if-not-exists", "--zookeeper", zk, "--topic", "after", "--partitions", "5", "--replication-factor", "3", "--timeout", "10s")
		return code == 0
	})
	await(t, "25 partitions led", func() bool { s, ok := statusOf(t, zk); return ok && s.Partitions == 25 && s.healthy() })

	a.kill()
	await(t, "controller 1001 took over", func() bool { s, ok := statusOf(t, zk); return ok && s.controlledBy(1001) })
	s, _ := statusOf(t, zk)
	if *s.Epoch <= *first.Epoch {
		t.Errorf("controller epoch %d, it was %d", *s.Epoch, *first.Epoch)
	}
	must(t, "topics", "delete", "--zookeeper", zk, "--topic", "before")
	await(t, "deletion by the new controller", func() bool {
		s, ok := statusOf(t, zk)
		return ok && s.Topics == 1 && len(s.Deletions) == 0 && s.healthy()
	})
	brokers.leave(10 * time.Second)
	b.leave(5 * time.Second)
	if s, ok := statusOf(t, zk); !ok || s.Controller != nil || len(s.Brokers) != 0 {
		t.Errorf("after all have left: %+v", s)
	}
}

// The server stops and starts again within the sessions' time: no client loses
// anything, and what changed meanwhile is seen.
func TestZooKeeperRestarts(t *testing.T) {
	requireDocker(t)
	z := startStandalone(t, map[string]string{"ZOO_TICK_TIME": "3000"})
	zk := z.addr
	a := start(t, "controller 1000", binary, "run", "--zookeeper", zk, "--broker-id", "1000")
	await(t, "controller elected", func() bool { s, ok := statusOf(t, zk); return ok && s.controlledBy(1000) })
	before, _ := statusOf(t, zk)
	grace := 5 * time.Second
	if err := z.Stop(t.Context(), &grace); err != nil {
		t.Fatal(err)
	}
	if err := z.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	z.awaitServing(t)
	brokers := start(t, "brokers", binary, "broker", "--zookeeper", zk, "--ids", "1-3") // profile B: the controller is hidden
	await(t, "brokers registered", func() bool { s, ok := statusOf(t, zk); return ok && s.has(1, 2, 3) })
	must(t, "topics", "create", "--zookeeper", zk, "--topic", "t", "--partitions", "3", "--replication-factor", "3")
	await(t, "the topic is led", func() bool { s, ok := statusOf(t, zk); return ok && s.Partitions == 3 && s.healthy() })
	after, _ := statusOf(t, zk)
	t.Logf("controller epoch %d before the restart, %d after it", *before.Epoch, *after.Epoch)
	brokers.leave(10 * time.Second)
	a.leave(5 * time.Second)
}

// The container is disconnected, because pausing it does not reliably expire sessions.
func TestSessionsExpireOffNetwork(t *testing.T) {
	requireDocker(t)
	z := startStandalone(t, nil)
	sessionsExpire(t, z.addr, z.addr, func() (heal func()) { return z.cut(t) })
}
