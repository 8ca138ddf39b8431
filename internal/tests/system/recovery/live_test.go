package recovery

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func eveMayNotRead() *kadm.ACLBuilder {
	return kadm.NewACLs().Topics("private").ResourcePatternType(kadm.ACLPatternPrefixed).Deny("User:eve").DenyHosts("*").Operations(kadm.OpRead)
}

// saveACLs takes the list of step 1 from a broker whose ZooKeeper is empty.
func (c *cluster) saveACLs(o operator) {
	out, ok := testenv.StartTools(c.T).Run(c.T, "", "kafka.admin.AclCommand", "--bootstrap-server", c.brokers[1].Addr(), "--list")
	if !ok {
		c.Fatal(out)
	}
	must(c.T, os.WriteFile(filepath.Join(o.dir, "acls.txt"), []byte(out), 0o600))
}

// writeLive follows step 4 after two faults: a broker was started on the empty path, and a write was interrupted.
func (c *cluster) writeLive(o operator, flags string) (output string) {
	edits := []string{"--backup old", flags, "--zookeeper zk1:2181/kafka", "--yes --zookeeper " + c.zk}
	c.failToStart("cluster.id")
	out, code := o.try("--acls acls.txt --zookeeper zk1:2181/kafka\n", edits...)
	if code != 4 {
		c.Fatalf("exit code %d on what a broker has left", code)
	}
	for _, line := range regexp.MustCompile(`(?m)^  zkcontroller (.*)`).FindAllStringSubmatch(out, -1) {
		program.Must(c.T, strings.Fields(strings.Replace(line[1], "replaced", filepath.Join(o.dir, "replaced"), 1))...)
	}

	program.Must(c.T, "zk", "create", "/cluster", "--zookeeper", c.zk)
	program.Must(c.T, "zk", "create", "/cluster/id", zkmeta.RebuildGuard, "--force", "--zookeeper", c.zk)
	c.failToStart("Failed to parse the cluster id")
	return o.paste("--acls acls.txt --zookeeper zk1:2181/kafka\n", edits...)
}

func (c *cluster) failToStart(why string) {
	c.Helper()
	if b := c.brokers[0]; b.Start() == nil || !strings.Contains(b.Output(), why) {
		c.Fatalf("the broker must exit with %q:\n%s", why, b.Output())
	}
}
