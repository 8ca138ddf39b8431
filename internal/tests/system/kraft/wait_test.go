package kraft

import (
	"os/exec"
	"strings"
	"testing"
)

// wait works through brokers before, during and after a migration that is rolled back.
func TestWaitInEachPhase(t *testing.T) {
	m := newMigratingCluster(t)
	wait := func(want string, flags ...string) {
		t.Helper()
		out, _ := exec.CommandContext(m.ctx, binary, append([]string{"wait", "--timeout", "2m"}, flags...)...).CombinedOutput() // the output tells
		m.expect(strings.Contains(string(out), want), "wait %v does not say %q:\n%s", flags, want, out)
	}
	restart := func() {
		t.Helper()
		m.must(m.c.Kill(m.ctx, 2))
		wait("gave up", "--broker", "2", "--timeout", "1s", "--bootstrap-server", m.c.BootstrapServers())
		m.must(m.c.Restart(m.ctx, 2))
		wait("partitions in sync\n", "--broker", "2", "--bootstrap-server", m.c.BootstrapServers())
	}
	m.must(m.c.PrepareMigration(m.ctx))
	restart()
	m.must(m.c.Migrate(m.ctx))
	restart()
	wait("give --bootstrap-server", "--zookeeper", m.zk.Connect())
	m.must(m.c.RollBack(m.ctx))
	restart()
}
