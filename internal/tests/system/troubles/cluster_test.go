package troubles

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func TestMain(m *testing.M) { program.Main(m) }

// cluster is Apache ZooKeeper with Kafka's brokers, one of which is the controller.
type cluster struct {
	*testing.T
	zk      *testenv.ZKServer
	brokers map[int]*broker
	release string          // with which the brokers first started
	flags   []string        // of doctor, which asks the brokers only if these say so
	wasRun  map[string]bool // for each remedy with commands that was printed
}

type broker struct {
	*testenv.KafkaServer
	dir string // has server.properties and the log directories
}

func (b *broker) config() string { return filepath.Join(b.dir, "server.properties") }

func (b *broker) logDirs() []string { return []string{b.dir + "/disk1", b.dir + "/disk2"} }

// startCluster starts a broker in each of the racks, with ids from 1. Its sessions outlast
// the pauses of a busy machine; see kill.
func startCluster(t *testing.T, release string, racks []string, props ...string) *cluster {
	return startBrokers(t, release, racks, func(int) []string { return props })
}

// startBrokers is startCluster for brokers whose properties depend on their id.
func startBrokers(t *testing.T, release string, racks []string, props func(id int) []string) *cluster {
	testenv.KafkaJars(t, release)
	c := &cluster{T: t, release: release, zk: testenv.ZooKeeper(t, testenv.On(testenv.Apache), testenv.WithTick(2*time.Second)), brokers: map[int]*broker{}, wasRun: map[string]bool{}}
	errs := make([]error, len(racks))
	var started sync.WaitGroup
	for i, rack := range racks {
		b := &broker{dir: t.TempDir()}
		c.brokers[i+1] = b
		own := []string{fmt.Sprintf("broker.id=%d", i+1), "broker.rack=" + rack, "log.dirs=" + strings.Join(b.logDirs(), ","),
			"zookeeper.session.timeout.ms=40000", "auto.leader.rebalance.enable=false", "auto.create.topics.enable=false"}
		own = append(own, props(i+1)...)
		started.Go(func() {
			b.KafkaServer, errs[i] = testenv.StartKafka(testenv.FreePort(t), b.dir, c.zk.Addr(), release, own...)
		})
		t.Cleanup(func() {
			if b.KafkaServer == nil {
				return
			}
			if b.Kill(); t.Failed() {
				t.Logf("%s:\n%.1500s", b, b.Output())
			}
		})
	}
	started.Wait()
	c.must(errors.Join(errs...))
	t.Logf("real: %d brokers of Apache Kafka %s", len(racks), release)
	return c
}

func (c *cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// run runs a command of the program that must succeed.
func (c *cluster) run(args ...string) string {
	c.Helper()
	return program.Must(c.T, append(args, "--zookeeper", c.zk.Addr())...)
}

// want runs a command, and checks its exit code and output.
func (c *cluster) want(code int, pattern string, args ...string) {
	c.Helper()
	out, got := program.Run(c.T, args...)
	if got != code || !regexp.MustCompile(pattern).MatchString(strings.Join(strings.Fields(out), " ")) {
		c.Fatalf("%s: want exit code %d and %q, got %d:\n%s", strings.Join(args, " "), code, pattern, got, out)
	}
}

func (c *cluster) addresses() (all []string) {
	for id := range len(c.brokers) {
		all = append(all, c.brokers[id+1].Addr())
	}
	return all
}

func (c *cluster) bootstrap() string { return strings.Join(c.addresses(), ",") }

// file writes a temporary file.
func (c *cluster) file(text string) string {
	name := filepath.Join(c.TempDir(), "input")
	c.must(os.WriteFile(name, []byte(text), 0o600))
	return name
}

// session calls do with a ZooKeeper client, which has none of the program's guards.
func (c *cluster) session(do func(*zk.Conn)) {
	conn, _, err := zk.Connect([]string{c.zk.Addr()}, 30*time.Second, zk.WithLogger(silent{}))
	c.must(err)
	defer conn.Close()
	do(conn)
}

type silent struct{}

func (silent) Printf(string, ...any) {}

// get returns a znode's payload, or "missing".
func (c *cluster) get(path string) (payload string) {
	c.session(func(z *zk.Conn) {
		data, _, err := z.Get(path)
		if payload = string(data); errors.Is(err, zk.ErrNoNode) {
			payload, err = "missing", nil
		}
		c.must(err)
	})
	return payload
}

// edit changes a znode as a script would.
func (c *cluster) edit(path, pattern, replacement string) {
	data := regexp.MustCompile(pattern).ReplaceAllString(c.get(path), replacement)
	c.session(func(z *zk.Conn) { _, err := z.Set(path, []byte(data), -1); c.must(err) })
}

func (c *cluster) awaitNode(path, pattern string) {
	c.Helper()
	var last string
	if testenv.Poll(testenv.Patience, func() error {
		if last = c.get(path); !regexp.MustCompile(pattern).MatchString(last) {
			return errors.New("not yet")
		}
		return nil
	}) != nil {
		c.Fatalf("%s is %s, want %s", path, last, pattern)
	}
}

// awaitState waits for the state of a topic's first partition.
func (c *cluster) awaitState(topic, pattern string) {
	c.Helper()
	c.awaitNode("/brokers/topics/"+topic+"/partitions/0/state", pattern)
}

// kill ends a broker with SIGKILL, and its session too.
func (c *cluster) kill(id int) {
	c.brokers[id].Kill()
	c.endSession(id)
}

// endSession deletes a broker's ephemeral znodes, as the end of its session would.
func (c *cluster) endSession(id int) {
	registration := "/brokers/ids/" + strconv.Itoa(id)
	c.session(func(z *zk.Conn) {
		_, own, err := z.Exists(registration)
		c.must(err)
		ops := []any{&zk.DeleteRequest{Path: registration, Version: -1}}
		if _, controller, _ := z.Exists("/controller"); controller.EphemeralOwner == own.EphemeralOwner {
			ops = append(ops, &zk.DeleteRequest{Path: "/controller", Version: -1})
		}
		_, err = z.Multi(ops...)
		c.must(err)
	})
}

func (c *cluster) start(id int) { c.Helper(); c.must(c.brokers[id].Start()) }

func (c *cluster) restart(id int) { c.Helper(); c.brokers[id].Stop(); c.start(id) }

// startEmpty replaces a stopped broker with one that has its id and new disks.
func (c *cluster) startEmpty(id int) {
	for _, dir := range c.brokers[id].logDirs() {
		c.must(os.RemoveAll(dir))
	}
	c.start(id)
}

// folders returns a broker's folders that match a pattern, such as orders-0.
func (c *cluster) folders(id int, pattern string) []string {
	found, err := filepath.Glob(c.brokers[id].dir + "/disk?/" + pattern)
	c.must(err)
	return found
}

// configure appends lines to a broker's file, where the last of a key counts. It returns the undo.
func (c *cluster) configure(id int, lines ...string) (undo func()) {
	file := c.brokers[id].config()
	old, err := os.ReadFile(file)
	c.must(err)
	c.must(os.WriteFile(file, []byte(string(old)+strings.Join(lines, "\n")+"\n"), 0o600))
	return func() { c.must(os.WriteFile(file, old, 0o600)) }
}

// create creates a topic and waits until all its replicas are in sync.
func (c *cluster) create(topic, assignment string, settings ...string) {
	c.Helper()
	args := []string{"topics", "create", "--topic", topic, "--replica-assignment", assignment, "--inter-broker-protocol-version", c.brokers[1].Version}
	for _, s := range settings {
		args = append(args, "--config", s)
	}
	c.run(args...)
	c.awaitState(topic, `"leader":\d`)
}

func (c *cluster) awaitInSync() { c.Helper(); c.run("wait", "--timeout", testenv.Patience.String()) }

// delete deletes topics and waits until they are gone.
func (c *cluster) delete(topics ...string) {
	c.Helper()
	for _, topic := range topics {
		c.run("topics", "delete", "--topic", topic)
		c.awaitNode("/brokers/topics/"+topic, "^missing$")
	}
}
