package kafka

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

const (
	copiedRecords = 6000
	copiers       = 2 // one for each partition
	toolPackage   = "org.apache.kafka.tools."
)

// copying is the scenario of Kafka's system test of transactions, with its own tools.
type copying struct {
	*trio
	java, mode []string
	name       string // of the group; topics and transactional ids begin with it
	copiers    [copiers]*testenv.Process
}

// VerifiableProducer fills a topic, TransactionalMessageCopier copies it and aborts transactions at
// random, and VerifiableConsumer reads the copy. Meanwhile brokers and copiers are killed and
// leaders change. The consumer must see what the producer had acknowledged: once, and in order.
func TestMessageCopier(t *testing.T) {
	requireAllTransactions(t)
	for name, mode := range map[string][]string{"assigned": nil, "group": {"--group-mode", "--use-group-metadata"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // both mostly wait
			c := &copying{java: javaCommand(t, "3.9.1"), mode: mode, name: name, trio: startJudged(t)}
			for _, topic := range []string{name + "-in", name + "-out"} {
				createOn(patiently(t), t, c.client, topic, nil, []int32{1, 2, 3}, []int32{2, 3, 1})
			}
			c.run(t)
		})
	}
}

func (c *copying) tool(t *testing.T, name, class string, args ...string) *testenv.Process {
	return start(t, name, slices.Concat(c.java, []string{toolPackage + class, "--broker-list", strings.Join(c.seeds, ",")}, args)...)
}

func (c *copying) run(t *testing.T) {
	acknowledged := c.fill(t)
	properties := filepath.Join(t.TempDir(), "consumer.properties")
	write(t, properties, "isolation.level=read_committed\n")
	consumer := c.tool(t, "consumer", "VerifiableConsumer", "--topic", c.name+"-out", "--group-id", "reader", "--verbose", "--consumer.config", properties)
	for i := range copiers {
		c.startCopier(t, i)
	}
	faults := []func(){
		func() { c.killCopier(t, 0) },
		func() { c.crash(t, c.admin.FindTxnCoordinators(patiently(t), c.id(0))[c.id(0)].NodeID) },
		func() { c.elect(t, map[string]int32{stateTopic: 1, offsetsTopic: 2, c.name + "-out": 3}) },
		func() { c.crash(t, 3) },
		func() { c.killCopier(t, 1) },
		func() { c.crash(t, 2) },
		func() { c.elect(t, map[string]int32{stateTopic: 3, offsetsTopic: 3, c.name + "-out": 2}) },
	}
	for i, fault := range faults {
		t.Logf("fault %d comes after %d records", i+1, c.awaitCopied(t, int64(1+i*copiedRecords/(len(faults)+3))))
		fault()
	}
	c.awaitCopied(t, copiedRecords)
	for _, copier := range c.copiers {
		copier.Kill()
	}
	// Whatever was copied twice would be read before these.
	for p := range int32(copiers) {
		end := &kgo.Record{Topic: c.name + "-out", Partition: p, Value: []byte("end")}
		noError(t, c.connect(t, kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(patiently(t), end).FirstErr())
		acknowledged[p] = append(acknowledged[p], "end")
	}
	testenv.Eventually(t, "the consumer has read to the end", func() bool { return strings.Count(consumer.Output(), `"value":"end"`) >= copiers })
	consumer.Kill()
	if diff := cmp.Diff(acknowledged, reported(t, consumer, "record_data")); diff != "" {
		t.Errorf("values by partition (-acknowledged +consumed):\n%s", diff)
	}
}

// fill runs the producer while its leaders change, and returns what was acknowledged.
func (c *copying) fill(t *testing.T) [copiers][]string {
	properties := filepath.Join(t.TempDir(), "producer.properties")
	write(t, properties, "enable.idempotence=true\nretries=2147483647\nbatch.size=1024\n")
	producer := c.tool(t, "producer", "VerifiableProducer", "--topic", c.name+"-in", "--max-messages", fmt.Sprint(copiedRecords), "--throughput", "1000", "--producer.config", properties)
	testenv.Eventually(t, "the producer has begun", func() bool { return producer.Printed("producer_send_success") })
	c.elect(t, map[string]int32{c.name + "-in": 3})
	c.crash(t, 3)
	testenv.Eventually(t, "the producer has ended", producer.Ended)
	acknowledged := reported(t, producer, "producer_send_success")
	if n := len(slices.Concat(acknowledged[:]...)); n != copiedRecords {
		t.Fatalf("%d of %d records were acknowledged", n, copiedRecords)
	}
	return acknowledged
}

func (c *copying) id(i int) string { return fmt.Sprint(c.name, "-copier-", i) }

func (c *copying) startCopier(t *testing.T, i int) {
	c.copiers[i] = c.tool(t, c.id(i), "TransactionalMessageCopier", append([]string{"--input-topic", c.name + "-in", "--input-partition", fmt.Sprint(i),
		"--output-topic", c.name + "-out", "--consumer-group", c.name, "--transactional-id", c.id(i), "--transaction-size", "25",
		"--transaction-timeout", "40000", "--enable-random-aborts"}, c.mode...)...)
}

func (c *copying) killCopier(t *testing.T, i int) {
	if !c.killInTransaction(t, c.copiers[i], func(id string) bool { return id == c.id(i) }) {
		t.Logf("%s had finished", c.id(i))
	}
	c.startCopier(t, i)
}

// awaitCopied waits until the group's offsets add up to n, and returns their sum. It fails if a
// copier gives up, or if nothing is copied for long.
func (c *copying) awaitCopied(t *testing.T, n int64) (sum int64) {
	t.Helper()
	for sum < n {
		before := sum // each step has its own patience
		testenv.Eventually(t, fmt.Sprint("more is copied than ", sum), func() bool {
			for i, copier := range c.copiers {
				if copier.Ended() && !copier.Cmd.ProcessState.Success() {
					t.Fatalf("%s gave up", copier.Name)
				} else if !slices.ContainsFunc(c.copiers[:], func(c *testenv.Process) bool { return !c.Ended() }) && c.mode != nil {
					c.startCopier(t, i) // each had copied its own share when the other's was left over
				}
			}
			offsets, _ := c.admin.FetchOffsets(patiently(t), c.name) // none count as no progress
			sum = 0
			for _, o := range offsets[c.name+"-in"] {
				sum += max(o.At, 0)
			}
			return sum >= min(n, before+copiedRecords/10)
		})
	}
	return sum
}

// reported returns the values of a tool's events of one name, by partition in the order of their
// offsets. A consumer may read an offset again after a rebalance, but it must find the same value.
func reported(t *testing.T, tool *testenv.Process, name string) (values [copiers][]string) {
	t.Helper()
	seen := map[[2]int64]string{}
	var last [copiers]int64
	for line := range strings.Lines(tool.Output()) {
		var e struct {
			Name, Value       string
			Partition, Offset int64
		}
		if json.Unmarshal([]byte(line), &e) != nil || e.Name != name {
			continue
		}
		at := [2]int64{e.Partition, e.Offset}
		switch earlier, again := seen[at]; {
		case again && earlier != e.Value:
			t.Fatalf("%s: %q at %v, where %q was", tool.Name, e.Value, at, earlier)
		case !again && e.Offset < last[e.Partition]:
			t.Fatalf("%s: %v came after offset %d", tool.Name, at, last[e.Partition])
		case !again:
			seen[at], last[e.Partition] = e.Value, e.Offset
			values[e.Partition] = append(values[e.Partition], e.Value)
		}
	}
	return values
}
