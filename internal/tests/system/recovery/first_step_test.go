package recovery

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func muellerMayNotRead() *kadm.ACLBuilder {
	return kadm.NewACLs().Topics("private").ResourcePatternType(kadm.ACLPatternLiteral).Deny("User:Müller").DenyHosts("*").Operations(kadm.OpRead)
}

// A backup is restored under running brokers. Its ISR has broker 2, which is behind and would win an election.
func TestFirstStepElectsNobody(t *testing.T) {
	t.Parallel()
	c := startEmptyCluster(t, "3.9.1", 1, "", "replica.lag.time.max.ms=4000")
	o := operator{t, t.TempDir(), c.zk}
	c.createOn("orders", "1:2:3")
	c.acknowledge(c.producer, numbered("orders", 0, 100))
	c.awaitISR("orders", 0, 1, 2, 3)
	backup := c.members.backUp(t)

	admin := c.admin()
	_, err := admin.CreateACLs(c.patiently(), muellerMayNotRead())
	must(t, err)
	c.checkACL(muellerMayNotRead())
	c.stallFollower(2, "orders")
	c.awaitISR("orders", 0, 1, 3)
	c.restore(backup)
	c.awaitISR("orders", 0, 1, 2, 3)

	c.followFirstStep(o)
	if leader := c.state("orders", 0).Leader; leader != 1 {
		t.Errorf("the first step has made broker %d the leader", leader)
	}
	c.scanAll(o)
	if end := c.scanned(o, 3, "orders", 0).End; end != int64(len(c.acked["orders"])) {
		t.Fatalf("broker 3 has kept %d of %d records", end, len(c.acked["orders"]))
	}

	flags := "--brokers 1,2,3 --backup " + backup
	if out, code := o.try("--data-dir rebuilt", "--backup old", flags, "acls.txt", "ascii.txt"); code != 4 || !strings.Contains(out, "User:M?ller") {
		t.Fatalf("build must refuse the list from an ASCII locale, got exit code %d", code)
	}
	o.paste("--data-dir rebuilt", "--backup old", flags)
	c.members.kill()
	o.install(c.members[0])
	c.members.start(t)
	c.startAndCheck(o, c.brokers)
	c.checkACL(muellerMayNotRead())
	c.readAll()
}

// stallFollower leaves a running broker behind in partition 0. It stops fetching at a batch that is larger than its segments.
func (c *cluster) stallFollower(id int32, topic string) {
	const key, size = "log.segment.bytes", "4096"
	altered, err := c.admin().AlterBrokerConfigs(c.patiently(), []kadm.AlterConfig{{Name: key, Value: new(size)}}, id)
	must(c.T, err)
	must(c.T, altered[0].Err)
	c.await("the small segments", func(admin *kadm.Client) error {
		described, err := admin.DescribeBrokerConfigs(c.Context(), id)
		if err == nil && !slices.ContainsFunc(described[0].Configs, func(s kadm.Config) bool { return s.Key == key && s.MaybeValue() == size }) {
			return errors.New("not in force")
		}
		return err
	})
	c.acknowledge(c.open(kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ManualFlushing()), numbered(topic, 0, 600))
}

// restore puts a backup into the only ZooKeeper server. Other writes then pass the zxids that the brokers
// have seen, so that they can continue their sessions.
func (c *cluster) restore(backup string) {
	m := c.members[0]
	seen := m.zxid(c.T)
	m.Kill()
	data, logs, _ := strings.Cut(backup, ",")
	must(c.T, m.wipe())
	must(c.T, errors.Join(os.CopyFS(m.DataDir()+"/version-2", os.DirFS(data+"/version-2")), os.CopyFS(m.logDir(), os.DirFS(logs))))
	c.members.start(c.T)
	for i := 0; m.zxid(c.T) <= seen; i++ {
		c.run("zk", "create", fmt.Sprint("/other-", i))
	}
}

// followFirstStep does what the code blocks of step 1 say, in their order. It also saves the ACLs in an
// ASCII locale, as ascii.txt.
func (c *cluster) followFirstStep(o operator) {
	zooKeeperRuns := true
	for _, block := range o.blocks("1. ") {
		switch command := strings.TrimSpace(block); {
		case command == "zkServer.sh stop":
			c.members[0].Stop()
			zooKeeperRuns = false
		case command == "zkServer.sh start":
			c.members.start(c.T)
			zooKeeperRuns = true
		case strings.Contains(command, "kafka-acls.sh"):
			tool := []string{"kafka-acls.sh", fmt.Sprintf("java -XX:TieredStopAtLevel=1 -cp '%s' kafka.admin.AclCommand", filepath.Join(testenv.KafkaJars(c.T, c.release), "*")),
				"HOST:PORT", c.brokers[0].Addr()}
			o.paste("kafka-acls.sh", tool...)
			o.paste("kafka-acls.sh", append(tool, "LC_ALL=C.UTF-8 ", "", "acls.txt", "ascii.txt")...)
		case command == "kill -9 PID" || command == "kill PID":
			for _, b := range c.brokers {
				if command == "kill PID" {
					b.Stop()
				} else {
					b.Kill()
				}
				if zooKeeperRuns && b.id == 1 { // an operator may take longer than a session to reach the next host
					testenv.Eventually(c.T, "a new leader", func() bool { return c.state("orders", 0).Leader != 1 })
				}
			}
		default:
			c.Fatalf("the test does not know this command of step 1: %s", command)
		}
	}
}
