package cli

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// externalDev is a ready dev on a ZooKeeper of the test.
type externalDev struct {
	t      *testing.T
	lines  *bufio.Scanner
	admin  string
	client *kgo.Client
	end    func()
}

func startExternalDev(t *testing.T, zk string, args ...string) externalDev {
	t.Helper()
	lines, end := runDev(t, append(args, "--zookeeper", zk, "--set", "zookeeper.session.timeout.ms=10000")...)
	if got := nextMatch(t, lines, `^ZooKeeper +(\S+)`); got != zk {
		t.Errorf("the banner names %s", got)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(nextMatch(t, lines, `^Brokers +(\S+)`), ",")...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	admin := nextMatch(t, lines, `^Admin +(\S+)`)
	nextMatch(t, lines, "^Ready")
	return externalDev{t, lines, admin, client, func() {
		if err := end(); err != nil {
			t.Error(err)
		}
	}}
}

// produce writes a record to t-0, and checks how many there are then.
func (d externalDev) produce(want int64) {
	d.t.Helper()
	r, err := d.client.ProduceSync(d.t.Context(), &kgo.Record{Topic: "t"}).First()
	if err != nil || r.Offset+1 != want {
		d.t.Fatalf("the record has offset %d (%v), want %d", r.Offset, err, want-1)
	}
}

// devRefuses expects exit code 4 and a message with all the wanted parts.
func devRefuses(t *testing.T, args string, want ...string) {
	t.Helper()
	err := run(t.Context(), strings.Fields("dev "+args+" -- true"), io.Discard)
	for _, part := range want {
		if err == nil || cmdutil.ExitCode(err) != 4 || !strings.Contains(err.Error(), part) {
			t.Errorf("dev %s: %v; want exit code 4 and %q", args, err, part)
		}
	}
}

// make test-real repeats this on Apache ZooKeeper.
func TestDevOnExternalZooKeeper(t *testing.T) {
	t.Parallel()
	zk, dir := testenv.ZooKeeper(t).Addr()+"/a/b", t.TempDir()
	d := startExternalDev(t, zk, "--topic", "t:1:3")
	d.produce(1)
	devRefuses(t, "--zookeeper "+zk, "is running", "--zookeeper "+zk+"-dev")
	for _, op := range []string{"kill", "start", "expire-session"} {
		printedBy(t, "fault", op, "1", "--admin", d.admin)
	}
	nextMatch(t, d.lines, `broker 1 left the cluster.* → .*shrank`)
	printedBy(t, "wait", "--zookeeper", zk)
	d.produce(2)
	d.end()

	devRefuses(t, "--brokers 2 --zookeeper "+zk, "has a replica on broker 3")
	d = startExternalDev(t, zk, "--data-dir", dir)
	d.produce(1)
	d.end()

	devRefuses(t, "--zookeeper "+zk, dir, "give that folder as --data-dir")
	devRefuses(t, "--data-dir "+t.TempDir()+" --zookeeper "+zk, "give that folder as --data-dir")
	d = startExternalDev(t, zk, "--data-dir", dir)
	d.produce(2)
	d.end()
}

func TestDevWritesNothingToAnotherCluster(t *testing.T) {
	t.Parallel()
	c := zktest.StartCluster(t, zktest.BrokerIDs(0), zktest.Topic("t", 1, 1), longSessions)
	z, root := c.ZooKeeper, c.ZooKeeper.Connect()
	for _, path := range []string{"/stopped", "/stopped/brokers", "/app", "/app/config"} {
		printedBy(t, "zk", "create", path, "", "--zookeeper", root)
	}
	startExternalDev(t, root+"/replaced", "--brokers=1").end()
	printedBy(t, "zk", "set", "/replaced/cluster/id", `{"version":"1","id":"other"}`, "--force", "--zookeeper", root)
	startExternalDev(t, root+"/adopted", "--brokers=1").end()
	printedBy(t, "zk", "set", "/adopted/controller_epoch", "50", "--force", "--zookeeper", root) // as Kafka's controller would raise it
	used := t.TempDir()
	if err := os.Mkdir(filepath.Join(used, "broker-1"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(used, "broker-1", "meta.properties"), []byte("version=0\nbroker.id=1\ncluster.id=other\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	before := z.Dump("/")
	devRefuses(t, "--zookeeper "+root, "holds another cluster", "--zookeeper "+root+"/dev")
	for _, chroot := range []string{"/stopped", "/app", "/replaced", "/adopted"} {
		devRefuses(t, "--zookeeper "+root+chroot, "holds another cluster", chroot+"-dev")
	}
	devRefuses(t, fmt.Sprintf("--zookeeper %s/new --data-dir %s", root, used), "has the records of cluster other")
	if after := z.Dump("/"); after != before {
		t.Errorf("before:\n%s\nafter:\n%s", before, after)
	}

	d := startExternalDev(t, root+"/dev", "--brokers=1") // as suggested
	defer d.end()
	if topics, err := kadm.NewClient(d.client).ListTopics(t.Context()); err != nil || len(topics) > 0 {
		t.Errorf("dev has the topics %v (%v)", topics.Names(), err)
	}
}

func TestDevOutlivesItsSessionsOnExternalZooKeeper(t *testing.T) {
	t.Parallel()
	z := zktest.StartZooKeeper(t)
	d := startExternalDev(t, z.Connect(), "--brokers=1", "--topic=t")
	defer d.end()
	for _, s := range z.Sessions() {
		z.Expire(s.ID)
	}
	routes := fixtureClient{t, d.admin}
	testenv.Eventually(t, "the partition has a leader", func() bool {
		status, _ := routes.send("partitions/t/0?leader=1", "")
		return status == 200
	})
	d.produce(1)
}
