package recovery

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func TestMain(m *testing.M) { program.Main(m) }

// loss is one loss of ZooKeeper's data, before which broker 1 falls behind.
type loss struct {
	backup bool
	// starts has groups of brokers. Each starts once those before it are up, and one is the controller.
	starts [][]int
}

func TestEveryRecordComesBack(t *testing.T) {
	behindFirst, behindLast := [][]int{{1}, {2, 3}}, [][]int{{2, 3}, {1}}
	for _, tc := range []struct {
		name, release, chroot string
		members               int
		losses                []loss
	}{
		{"3.9.1 on an ensemble", "3.9.1", "/kafka", 3, []loss{{true, behindFirst}, {false, behindLast}}},
		{"2.4.1 on one server", "2.4.1", "", 1, []loss{{false, behindFirst}, {true, behindLast}}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, tc.release, tc.members, tc.chroot)
			if os.Getenv("TEST_RECOVERY") == "full" {
				tc.losses = append(tc.losses, loss{!tc.losses[0].backup, [][]int{{1}, {3}, {2}}}, loss{true, [][]int{{2}, {1}, {3}}},
					loss{false, [][]int{{3}, {1}, {2}}}, loss{true, [][]int{{1, 2, 3}}})
			}
			for _, l := range tc.losses {
				t.Logf("=== %+v", l)
				c.survive(l)
			}
		})
	}
}

type cluster struct {
	*clients
	release, chroot, zk string
	members             ensemble
	brokers             []*broker
}

func startEmptyCluster(t *testing.T, release string, members int, chroot string, settings ...string) *cluster {
	testenv.KafkaJars(t, release)
	c := &cluster{release: release, chroot: chroot, members: startEnsemble(t, members)}
	c.zk = c.members.addresses() + chroot
	c.brokers = startBrokers(t, release, c.zk, settings...)
	c.clients = openClients(t, c.brokers)
	return c
}

func startCluster(t *testing.T, release string, members int, chroot string) *cluster {
	c := startEmptyCluster(t, release, members, chroot)
	c.create("orders")
	c.create("payments")
	c.create("prices", "--config", "cleanup.policy=compact", "--config", "segment.bytes=512", "--config", "min.cleanable.dirty.ratio=0")
	for range 15 {
		c.write(c.backdated, "prices")
	}
	testenv.Eventually(t, "prices is compacted", func() bool {
		checkpoints, _ := filepath.Glob(c.brokers[1].dir + "/*/cleaner-offset-checkpoint")
		return slices.ContainsFunc(checkpoints, func(name string) bool {
			text, _ := os.ReadFile(name)
			return strings.Contains(string(text), "prices")
		})
	})
	return c
}

// create makes a topic of which each broker leads one partition.
func (c *cluster) create(topic string, flags ...string) {
	c.Helper()
	c.createOn(topic, "1:2:3,2:3:1,3:1:2", flags...)
}

func (c *cluster) createOn(topic, assignment string, flags ...string) {
	c.Helper()
	c.run(append([]string{"topics", "create", topic, "--replica-assignment", assignment, "--inter-broker-protocol-version", c.release}, flags...)...)
}

func (c *cluster) run(args ...string) string {
	c.Helper()
	return program.Must(c.T, append(args, "--zookeeper", c.zk)...)
}

func (c *cluster) survive(l loss) {
	o := operator{c.T, c.TempDir(), c.zk}
	c.write(c.producer, "orders", "prices")
	c.commit(c.begin("finished"))
	c.consume()
	c.grant()
	program.Must(c.T, "wait", "--zookeeper", c.zk)
	backup := c.members.backUp(c.T)

	late := fmt.Sprint("late", c.written)
	c.create(late)
	live := l.backup && c.chroot != "" // into the running ZooKeeper, with the ACLs of step 1
	if live {
		admin := c.admin()
		defer admin.Close()
		_, err := admin.CreateACLs(c.patiently(), eveMayNotRead())
		must(c.T, err)
		c.checkACL(eveMayNotRead())
	}
	c.write(c.producer, late)
	c.brokers[0].Stop()
	behind := ends(c.acked["orders"])
	c.write(c.producer, "orders", "prices", late)
	c.consume()
	c.write(c.open(), "orders", "prices")
	open, pending := c.begin("open")
	c.begin("abandoned")
	if out, code := o.scan(c.brokers[1]); code == 0 || !strings.Contains(out, "running") {
		c.Fatal("scan must refuse the directories of a running broker")
	}

	c.lose(o, live)
	c.scanAll(o)
	flags := "--brokers 1,2,3" // the internal topics are small, which looks like a missing scan
	if l.backup {
		c.checkBackup(o, backup, late, behind)
		flags += " --backup " + backup
	} else if c.chroot != "" {
		flags += " --chroot " + c.chroot
	}
	var out string
	if live {
		out = c.writeLive(o, flags)
	} else {
		out = o.paste("--data-dir rebuilt", "--backup old --acls acls.txt", flags)
		c.members.kill()
		for _, m := range c.members {
			o.install(m)
		}
		c.members.start(c.T)
	}
	if strings.Contains(out, "NO ACLS") == l.backup {
		c.Fatal("build must warn of lost ACLs if, and only if, there is no backup")
	}
	for _, m := range c.members {
		if out := (operator{c.T, o.dir, m.Addr() + c.chroot}).paste("topics list"); !strings.Contains(out, late) {
			c.Fatalf("%s lacks the topic %s", m, late)
		}
	}
	// Broker 1 may have missed a compaction of prices. No other replica may be left out.
	for topic, ids := range map[string][]int{"orders": {1, 2, 3}, "payments": {1, 2, 3}, late: {1, 2, 3}, "prices": {2, 3}} {
		if !c.isOn(topic, ids...) {
			c.Fatalf("%s has the replicas %v, want at least %v", topic, c.assignment(topic), ids)
		}
	}
	o.pastePrinted(folderCommands, out)
	c.startInOrder(l.starts)
	if out := o.paste("zkcontroller wait", "30m", testenv.Patience.String()); !strings.Contains(out, "0 errors, 0 warnings") {
		c.Fatal("doctor must find nothing")
	}
	o.pastePrinted(reassignCommand, out)
	testenv.Eventually(c.T, "prices has all its replicas again", func() bool { return c.isOn("prices", 1, 2, 3) })

	if live {
		c.checkACL(eveMayNotRead())
	}
	c.checkGroupOffsets()
	c.checkUndecided(pending)
	c.commit(open, pending)
	c.commit(c.begin("abandoned")) // which aborts the transaction of its predecessor
	c.write(c.producer, "orders", "prices", late)
	for range 3 {
		c.write(c.open(), "orders")
	}
	c.consume()
	if l.backup {
		c.checkGrants()
	}
	c.awaitRetention()
	c.checkSetting("prices", "cleanup.policy", "delete")
	o.paste("topics alter")
	c.checkSetting("prices", "cleanup.policy", "compact")
	c.readAll()
}

// isOn reports whether each of these brokers has a replica of every partition of a topic.
func (c *cluster) isOn(topic string, ids ...int) bool {
	assignment := c.assignment(topic)
	for partition := range int32(partitions) {
		for _, id := range ids {
			if !slices.Contains(assignment[partition], id) {
				return false
			}
		}
	}
	return true
}

// lose empties ZooKeeper under the running brokers, and then kills them.
func (c *cluster) lose(o operator, saveACLs bool) {
	c.members.kill()
	together(c.T, c.members, (*member).wipe)
	c.members.start(c.T)
	c.checkACL(aliceReads())
	if saveACLs {
		c.saveACLs(o)
	}
	for _, b := range c.brokers {
		b.Kill()
	}
}

// scanAll scans the stopped brokers, and checks that this changes none of their files.
func (c *cluster) scanAll(o operator) {
	for _, b := range c.brokers {
		before := c.files(b.dir)
		if _, code := o.scan(b); code != 0 {
			c.Fatalf("scan: exit code %d", code)
		}
		if diff := cmp.Diff(before, c.files(b.dir)); diff != "" {
			c.Fatalf("the scan has changed files of broker %d:\n%s", b.id, diff)
		}
	}
}

func (c *cluster) files(dir string) map[string]string {
	all := map[string]string{}
	must(c.T, filepath.Walk(dir, func(name string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		var data []byte
		if !info.IsDir() {
			data, err = os.ReadFile(name)
		}
		all[name] = fmt.Sprintf("%v %v %x", info.Mode(), info.ModTime(), sha256.Sum256(data))
		return err
	}))
	return all
}

// checkBackup expects that "recover check" names the orders that broker 1 has missed, and all of the
// topic that is newer than the backup.
func (c *cluster) checkBackup(o operator, backup, late string, behind [partitions]int64) {
	type atRisk struct {
		Topic, Effect string
		Partition     int
		From, To      int64
	}
	var report struct{ Losses []atRisk }
	out, code := o.try("recover check", "old", backup+" -o json 2>/dev/null")
	must(c.T, json.Unmarshal([]byte(out), &report))
	for p := range partitions {
		for _, want := range []atRisk{{"orders", "truncated", p, behind[p], ends(c.acked["orders"])[p]}, {late, "hidden", p, 0, ends(c.acked[late])[p]}} {
			if code != 1 || !slices.Contains(report.Losses, want) {
				c.Fatalf("want exit code 1 and %+v, got %d and %+v", want, code, report.Losses)
			}
		}
	}
}

// startInOrder starts the brokers. While broker 1 is alone, it must not lead what it lacks.
func (c *cluster) startInOrder(starts [][]int) {
	for i, ids := range starts {
		together(c.T, ids, func(id int) error { return c.brokers[id-1].Start() })
		testenv.Eventually(c.T, fmt.Sprint("a controller among ", starts[0]), func() bool {
			s, ok := program.StatusOf(c.T, c.zk)
			return ok && slices.ContainsFunc(starts[0], s.ControlledBy)
		})
		if i == 0 && slices.Equal(ids, []int{1}) {
			c.checkOffline()
		}
	}
}

// checkOffline waits until the controller has recorded that orders has no leader.
func (c *cluster) checkOffline() {
	for p := range partitions {
		testenv.Eventually(c.T, "orders has no leader", func() bool {
			state := program.Must(c.T, "zk", "get", fmt.Sprintf("/brokers/topics/orders/partitions/%d/state", p), "--zookeeper", c.zk)
			if strings.Contains(state, `"leader": 1,`) {
				c.Fatalf("the broker that is behind leads: %s", state)
			}
			return strings.Contains(state, `"leader": -1,`)
		})
	}
}

// checkUndecided expects that read_committed consumers stop at the open transaction.
func (c *cluster) checkUndecided(pending []record) {
	c.await("the last stable offsets", func(admin *kadm.Client) error {
		stable, err := admin.ListCommittedOffsets(c.Context(), "payments")
		for _, first := range pending[:partitions] {
			if got, _ := stable.Lookup("payments", first.Partition); err == nil && got.Offset != first.Offset {
				err = fmt.Errorf("want %d, got %+v", first.Offset, got)
			}
		}
		return err
	})
}
