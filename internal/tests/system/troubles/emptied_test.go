package troubles

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// Broker 3 comes back empty and broker 1 follows it, so broker 2 has the last copy. The numbered steps are those of
// "A leader came back empty" in docs/diagnose.md.
func TestLeaderWithAFollowerCameBackEmpty(t *testing.T) {
	c := startCluster(t, "3.9.1", []string{"a", "b", "c"})
	c.create("pay", "1:2:3,2:3:1,3:1:2")
	c.create("pair", "3:1") // broker 2 cannot lead it
	p := c.produce("pay")
	p.stop()
	c.stopInTurn(2, 1, 3)
	c.startEmpty(3)
	c.start(1)
	c.awaitState("pay", `"isr":\[3,1\]`)

	c.want(1, `Do this: start broker 2, but FIRST .* Copy the folders of pay-0, pay-1, pay-2 from broker 2 .* Broker 3 seems to have come back empty`,
		"doctor", "--probe", "--zookeeper", c.zk.Addr())

	// Step 1.
	c.stopInTurn(1, 3)
	c.want(1, `1 - 0 4 down .* 3 - 0 4 down`, "status", "--zookeeper", c.zk.Addr())
	t.Log(c.run("topics", "describe"))
	c.awaitState("pay", `"isr":\[3\]`)

	// Step 2.
	for id, b := range c.brokers {
		for _, dir := range b.logDirs() {
			c.must(os.CopyFS(filepath.Join(t.TempDir(), strconv.Itoa(id)), os.DirFS(dir)))
		}
	}

	// Steps 3 and 4.
	c.start(2)
	c.want(1, `controller 2 `, "status", "--zookeeper", c.zk.Addr())
	unavailable := func() string { return c.run("topics", "describe", "--unavailable-partitions") }
	t.Log(unavailable())

	// Step 5.
	t.Log(program.Must(t, "elect", "unclean", "pay-0", "pay-1", "pay-2", "--longest", "--bootstrap-server", c.brokers[2].Addr()))

	// Step 6.
	if left := unavailable(); strings.Contains(left, "pay") || !strings.Contains(left, "pair") {
		t.Fatalf("only pair should lack a leader:\n%s", left)
	}
	c.start(3)

	// Step 7.
	c.start(1)
	c.awaitInSync()
	p.restart().check()
}

// stopInTurn stops each broker, and waits until its registration is gone.
func (c *cluster) stopInTurn(ids ...int) {
	for _, id := range ids {
		c.brokers[id].Stop()
		testenv.Eventually(c, "the registration is gone", func() bool { return c.get("/brokers/ids/"+strconv.Itoa(id)) == "missing" })
	}
}
