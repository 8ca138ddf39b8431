package docker

import (
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// An ensemble loses its leader, then the controller is killed: topics keep
// leaders, writes go through, the standby takes over with the next epoch.
func TestEnsembleFailover(t *testing.T) {
	nodes := startEnsemble(t)
	zk := connectString(nodes)
	a := program.StartController(t, zk, 1000)
	testenv.Eventually(t, "controller 1000 elected", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.ControlledBy(1000) })
	b := program.StartController(t, zk, 1001)
	brokers := program.StartEmulated(t, zk)
	testenv.Eventually(t, "brokers registered", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.Has(1, 2, 3) })
	program.Must(t, "topics", "create", "--zookeeper", zk, "--topic", "before", "--partitions", "20", "--replication-factor", "3")
	testenv.Eventually(t, "20 partitions led", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.Partitions == 20 && s.Healthy() })
	first, _ := program.StatusOf(t, zk)

	old := leaderOf(nodes)
	if old < 0 {
		t.Fatal("the ensemble has no leader")
	}
	nodes[old].killNow(t)
	testenv.Eventually(t, "another ZooKeeper leads", func() bool { l := leaderOf(nodes); return l >= 0 && l != old })
	testenv.Eventually(t, "a topic is created through the new leader", func() bool {
		_, code := program.Run(t, "topics", "create", "--if-not-exists", "--zookeeper", zk, "--topic", "after", "--partitions", "5", "--replication-factor", "3", "--timeout", "10s")
		return code == 0
	})
	testenv.Eventually(t, "25 partitions led", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.Partitions == 25 && s.Healthy() })

	a.Kill()
	testenv.Eventually(t, "controller 1001 took over", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.ControlledBy(1001) })
	s, _ := program.StatusOf(t, zk)
	if *s.Epoch <= *first.Epoch {
		t.Errorf("controller epoch %d, it was %d", *s.Epoch, *first.Epoch)
	}
	program.Must(t, "topics", "delete", "--zookeeper", zk, "--topic", "before")
	testenv.Eventually(t, "deletion by the new controller", func() bool {
		s, ok := program.StatusOf(t, zk)
		return ok && s.Topics == 1 && len(s.Deletions) == 0 && s.Healthy()
	})
	brokers.Stop(10 * time.Second)
	b.Stop(5 * time.Second)
	if s, ok := program.StatusOf(t, zk); !ok || s.Controller != nil || len(s.Brokers) != 0 {
		t.Errorf("after all have left: %+v", s)
	}
}

// The server stops and starts again within the sessions' time: no client loses
// anything, and what changed meanwhile is seen.
func TestZooKeeperRestarts(t *testing.T) {
	z := startStandalone(t, map[string]string{"ZOO_TICK_TIME": "3000"})
	zk := z.addr
	a := program.Start(t, "controller 1000", "run", "--zookeeper", zk, "--broker-id", "1000")
	testenv.Eventually(t, "controller elected", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.ControlledBy(1000) })
	before, _ := program.StatusOf(t, zk)
	grace := 5 * time.Second
	if err := z.Stop(t.Context(), &grace); err != nil {
		t.Fatal(err)
	}
	if err := z.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	z.awaitServing(t)
	brokers := program.Start(t, "brokers", "broker", "--zookeeper", zk, "--ids", "1-3") // profile B: the controller is hidden
	testenv.Eventually(t, "brokers registered", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.Has(1, 2, 3) })
	program.Must(t, "topics", "create", "--zookeeper", zk, "--topic", "t", "--partitions", "3", "--replication-factor", "3")
	testenv.Eventually(t, "the topic is led", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.Partitions == 3 && s.Healthy() })
	after, _ := program.StatusOf(t, zk)
	t.Logf("controller epoch %d before the restart, %d after it", *before.Epoch, *after.Epoch)
	brokers.Stop(10 * time.Second)
	a.Stop(5 * time.Second)
}

// The container is disconnected, because pausing it does not reliably expire sessions.
func TestSessionsExpireOffNetwork(t *testing.T) {
	z := startStandalone(t, nil)
	program.SessionsExpire(t, z.addr, z.addr, func() (heal func()) { return z.cut(t) })
}
