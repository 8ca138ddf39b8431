package troubles

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// setup is the healthy cluster before an outage.
type setup struct {
	release       string
	brokers       int
	offsetsFactor int
}

// clusterPool hands a cured cluster on to the next outage, since starting JVMs takes most of the time.
type clusterPool struct {
	owner *testing.T // outlives the outages
	setup setup
	idle  *cluster
	kept  bool
}

func (p *clusterPool) get(t *testing.T, s setup) *cluster {
	testenv.KafkaJars(t, s.release)
	if p.setup != s {
		p.discard()
	}
	fresh := p.idle == nil
	if fresh {
		p.setup = s
		p.idle = startCluster(p.owner, s.release, []string{"a", "b", "c"}[:s.brokers],
			"offsets.topic.num.partitions="+strconv.Itoa(offsetsPartitions), "offsets.topic.replication.factor="+strconv.Itoa(s.offsetsFactor))
	}
	c := p.idle
	c.T, p.kept = t, false
	t.Cleanup(func() {
		if p.kept {
			return
		}
		if t.Failed() {
			c.logBrokers()
		}
		p.discard()
	})
	if fresh {
		c.createUserTopics()
	}
	return c
}

// keep saves the cluster of the current outage for the next one.
func (p *clusterPool) keep() { p.kept = true }

func (p *clusterPool) discard() {
	c := p.idle
	if c == nil {
		return
	}
	for _, b := range c.brokers {
		b.Kill()
		b.KafkaServer = nil // or a failed owner would log its output
	}
	c.zk.Kill()
	p.idle = nil
}

// logBrokers logs the brokers' last warnings without their stack traces.
func (c *cluster) logBrokers() {
	for _, b := range c.brokers {
		lines := slices.DeleteFunc(strings.Split(b.Output(), "\n"), func(line string) bool { return strings.HasPrefix(line, "\t") })
		c.Logf("%s:\n%s", b, strings.Join(lines[max(0, len(lines)-8):], "\n"))
	}
}

func (c *cluster) createUserTopics() {
	if len(c.brokers) == 2 {
		c.create("orders", "1:2,2:1")
		return
	}
	c.create("orders", "1:2:3,2:3:1,3:1:2", "min.insync.replicas=2")
	c.create("clicks", "1:2,2:3,3:1")
	c.create("payments", "2:3")
}

// outage is a cluster in trouble, with the truth about its machines. The broker ids are the keys of cluster.brokers.
type outage struct {
	*cluster
	result *outcome
	ledger *ledger

	usual  map[string]bool    // the errors and warnings of the healthy cluster
	layout map[string][]int32 // its assignments, by partition

	gone    map[int]bool // the machine is lost with its disks
	frozen  map[int]bool
	unusual bool // the next outage must not get these machines

	// Set while the trouble lasts.
	freeDisk    func()
	correctPort func() (id int)
}

func newOutage(c *cluster, result *outcome) *outage {
	n := &outage{cluster: c, result: result, gone: map[int]bool{}, frozen: map[int]bool{}}
	n.ledger = newLedger(c)
	n.ledger.writeEverywhere(100)
	n.ledger.commit("billing")
	n.layout = c.assignments()
	return n
}

// lastHealthyMoment notes what doctor says even without the trouble.
func (n *outage) lastHealthyMoment() {
	n.awaitInSync()
	n.usual = map[string]bool{}
	for _, f := range n.decode(n.runDoctor("--probe", "--confirm", "300ms", "-o", "json")).steps() {
		n.Logf("the healthy cluster has %s", f.key())
		n.usual[f.key()] = true
	}
}

// tidyUp removes the topics that were created for the outage, and reports whether the cluster is then as it was before.
func (n *outage) tidyUp() bool {
	if n.unusual {
		return false
	}
	own := map[string]bool{}
	for name := range n.assignments() {
		if n.layout[name] == nil {
			own[partitionNamed(name).Topic] = true
		}
	}
	n.delete(slices.Sorted(maps.Keys(own))...)
	if !reflect.DeepEqual(n.assignments(), n.layout) {
		return false
	}
	n.run("elect", "preferred", "--all-topic-partitions")
	n.awaitNode("/admin/preferred_replica_election", "^missing$")
	return true
}

func (n *outage) runs(id int) bool {
	return n.brokers[id] != nil && n.brokers[id].Signal(syscall.Signal(0)) == nil
}

func (n *outage) hasDisks(id int) bool { return n.brokers[id] != nil && !n.gone[id] }

// addBroker starts a new machine with the settings of another.
func (n *outage) addBroker(id, like int) {
	settings, err := os.ReadFile(n.brokers[like].config())
	n.must(err)
	b := &broker{dir: n.TempDir()}
	b.KafkaServer, err = testenv.StartKafka(testenv.FreePort(n), b.dir, n.zk.Addr(), n.brokers[like].Version, string(settings),
		"broker.id="+strconv.Itoa(id), "listeners=PLAINTEXT://127.0.0.1:{port}", "log.dirs="+strings.Join(b.logDirs(), ","))
	n.must(err)
	n.Cleanup(b.Kill)
	n.brokers[id], n.unusual = b, true
}

func partitionNamed(name string) kafka.TopicPartition {
	tp, _ := kafka.ParseTopicPartition(name)
	return tp
}

// assignments returns the replicas of every partition.
func (c *cluster) assignments() map[string][]int32 {
	all := map[string][]int32{}
	c.session(func(z *zk.Conn) {
		topics, _, err := z.Children("/brokers/topics")
		c.must(err)
		for _, topic := range topics {
			var node struct{ Partitions map[string][]int32 }
			if data, _, err := z.Get("/brokers/topics/" + topic); err == nil { // it may just have been deleted
				c.must(json.Unmarshal(data, &node))
			}
			for partition, replicas := range node.Partitions {
				all[topic+"-"+partition] = replicas
			}
		}
	})
	return all
}

type partitionState struct {
	Leader int32
	ISR    []int32
}

// states returns the state of each partition, and whether a registered broker has yet to join an ISR or to take over.
func (c *cluster) states() (all map[string]partitionState, inFlux bool) {
	all = map[string]partitionState{}
	assignments := c.assignments()
	c.session(func(z *zk.Conn) {
		ids, _, err := z.Children("/brokers/ids")
		c.must(err)
		registered := func(id int32) bool { return slices.Contains(ids, fmt.Sprint(id)) }
		for name, replicas := range assignments {
			tp, state := partitionNamed(name), partitionState{Leader: -1}
			if data, _, err := z.Get(fmt.Sprintf("/brokers/topics/%s/partitions/%d/state", tp.Topic, tp.Partition)); err == nil {
				c.must(json.Unmarshal(data, &state))
			}
			all[name] = state
			lags := func(id int32) bool { return registered(id) && !slices.Contains(state.ISR, id) }
			if registered(state.Leader) {
				inFlux = inFlux || slices.ContainsFunc(replicas, lags)
			} else {
				inFlux = inFlux || slices.ContainsFunc(state.ISR, registered)
			}
		}
	})
	return all, inFlux
}

// settle waits until leaders and ISRs have stopped changing. It waits longer for a change that is due,
// but not for ever: that it never comes may be the trouble.
func (c *cluster) settle() {
	const quiet, quietInFlux = 2 * time.Second, 12 * time.Second
	var last map[string]partitionState
	var since time.Time
	testenv.Eventually(c, "leaders and ISRs stop changing", func() bool {
		time.Sleep(300 * time.Millisecond) // the brokers need the processor more
		now, inFlux := c.states()
		if !reflect.DeepEqual(now, last) {
			last, since = now, time.Now()
		}
		if inFlux {
			return time.Since(since) > quietInFlux
		}
		return time.Since(since) > quiet
	})
}
