package kafka

import (
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// ZooKeeper is cut off for longer than the sessions live: controller and
// brokers are made anew, with the next epochs, and work goes on.
func TestSessionsExpire(t *testing.T) {
	z := testenv.ZooKeeper(t)
	p := testenv.NewProxy(t, z.Addr())
	program.SessionsExpire(t, p.Addr(), z.Addr(), func() (heal func()) { p.Cut(); return p.Restore })
}

// The embedded server expires sessions on demand: the
// controller learns of it from the server, and is elected anew at once, ten times.
func TestSessionsEnded(t *testing.T) {
	z := testenv.ZooKeeper(t, testenv.On(testenv.Embedded))
	zk := z.Addr() + "/kafka"
	a := program.StartController(t, zk, 1000)
	brokers := program.StartEmulated(t, zk)
	all := func() (program.Status, bool) {
		s, ok := program.StatusOf(t, zk)
		return s, ok && s.ControlledBy(1000) && s.Has(1, 2, 3) && s.Healthy()
	}
	testenv.Eventually(t, "controller elected, brokers registered", func() bool { _, ok := all(); return ok })
	program.Must(t, "topics", "create", "--zookeeper", zk, "--topic", "t", "--partitions", "6", "--replication-factor", "2")
	testenv.Eventually(t, "all led", func() bool { s, ok := all(); return ok && s.Partitions == 6 })
	for i := range 10 {
		before, _ := program.StatusOf(t, zk)
		for _, s := range z.Embedded.Sessions() {
			if i%2 == 0 || len(s.Ephemerals) == 1 { // all, or one at a time
				z.Embedded.Expire(s.ID)
			}
			if i%2 == 1 && len(s.Ephemerals) == 1 {
				break
			}
		}
		testenv.Eventually(t, "all are there again, with later epochs", func() bool {
			s, ok := all()
			if !ok || len(s.Brokers) != 3 {
				return false
			}
			later := *s.Epoch - *before.Epoch
			for i := range s.Brokers {
				if s.Brokers[i].Epoch > before.Brokers[i].Epoch {
					later++
				}
			}
			return later >= 1 && (i%2 == 1 || later >= 4)
		})
	}
	brokers.Stop(10 * time.Second)
	a.Stop(5 * time.Second)
}

// ZooKeeper goes away for good: the controller still leaves within its time.
func TestLeaveWithoutZooKeeper(t *testing.T) {
	z := testenv.ZooKeeper(t)
	a := program.StartController(t, z.Addr(), 1000)
	testenv.Eventually(t, "controller elected", func() bool { s, ok := program.StatusOf(t, z.Addr()); return ok && s.ControlledBy(1000) })
	z.Kill()
	a.Stop(5 * time.Second)
}
