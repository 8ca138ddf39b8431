package recovery

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// numbered returns records whose keys and values are the numbers below n.
func numbered(topic string, partition int32, n int) (records []*kgo.Record) {
	for i := range n {
		records = append(records, &kgo.Record{Topic: topic, Partition: partition, Key: fmt.Append(nil, i), Value: fmt.Append(nil, i)})
	}
	return records
}

// flush writes records. A producer with ManualFlushing makes one batch of those of a partition.
func (c *clients) flush(producer *kgo.Client, records []*kgo.Record) {
	c.Helper()
	results := make(chan error, len(records))
	for _, r := range records {
		producer.Produce(c.patiently(), r, func(_ *kgo.Record, err error) { results <- err })
	}
	must(c.T, producer.Flush(c.patiently()))
	for range records {
		must(c.T, <-results)
	}
}

// acknowledge writes records that readAll then expects.
func (c *clients) acknowledge(producer *kgo.Client, records []*kgo.Record) {
	c.Helper()
	c.flush(producer, records)
	for _, r := range records {
		c.acked[r.Topic] = append(c.acked[r.Topic], recordOf(r))
	}
}

type partitionState struct {
	Leader int
	ISR    []int
}

// state reads a partition's state znode. The result is empty if there is none yet.
func (c *cluster) state(topic string, partition int) (s partitionState) {
	c.Helper()
	if out, code := program.Run(c.T, "zk", "get", "--raw", fmt.Sprintf("/brokers/topics/%s/partitions/%d/state", topic, partition), "--zookeeper", c.zk); code == 0 {
		must(c.T, json.Unmarshal([]byte(out), &s))
	}
	return s
}

func (c *cluster) awaitISR(topic string, partition int, ids ...int) {
	c.Helper()
	testenv.Eventually(c.T, fmt.Sprintf("the ISR of %s-%d is %v", topic, partition, ids), func() bool {
		return slices.Equal(slices.Sorted(slices.Values(c.state(topic, partition).ISR)), ids)
	})
}

// assignment returns the replicas of each partition of a topic.
func (c *cluster) assignment(topic string) map[int32][]int {
	c.Helper()
	var znode struct{ Partitions map[int32][]int }
	must(c.T, json.Unmarshal([]byte(c.run("zk", "get", "--raw", "/brokers/topics/"+topic)), &znode))
	return znode.Partitions
}

// scanned returns a replica from the operator's scan of a broker.
func (c *cluster) scanned(o operator, broker int, topic string, partition int32) logscan.Replica {
	c.Helper()
	scan, err := logscan.Open(filepath.Join(o.dir, fmt.Sprintf("broker-%d.json", broker)))
	must(c.T, err)
	i := slices.IndexFunc(scan.Replicas, func(r logscan.Replica) bool { return r.Topic == topic && r.Partition == partition })
	if i < 0 {
		c.Fatalf("the scan of broker %d lacks %s-%d", broker, topic, partition)
	}
	return scan.Replicas[i]
}

var zxidLine = regexp.MustCompile(`(?m)^Zxid: (0x\w+)$`)

func (m *member) zxid(t *testing.T) int64 {
	t.Helper()
	answer, err := testenv.FourLetterWord(m.Addr(), "srvr")
	must(t, err)
	line := zxidLine.FindStringSubmatch(answer)
	if line == nil {
		t.Fatalf("srvr: %s", answer)
	}
	zxid, err := strconv.ParseInt(line[1], 0, 64)
	must(t, err)
	return zxid
}

// startAndCheck follows step 5.
func (c *cluster) startAndCheck(o operator, brokers []*broker) {
	c.Helper()
	together(c.T, brokers, func(b *broker) error { return b.Start() })
	o.paste("zkcontroller wait", "30m", testenv.Patience.String())
}

// loseZooKeeper empties ZooKeeper, and leaves the cluster as step 1 does.
func (c *cluster) loseZooKeeper() {
	c.members.kill()
	for _, b := range c.brokers {
		b.Kill()
	}
	together(c.T, c.members, (*member).wipe)
	c.members.start(c.T)
}

// eachRecovery loses ZooKeeper's data and scans the brokers, and then has rebuild bring the cluster
// back twice from the same disks: with the flag for the backup, and without.
func (c *cluster) eachRecovery(backup string, rebuild func(o operator, backupFlag string)) {
	c.loseZooKeeper()
	disks := map[*broker]string{}
	for _, b := range c.brokers {
		disks[b] = filepath.Join(c.TempDir(), "copy")
		c.copyFolder(b.dir, disks[b])
	}
	for _, flag := range []string{"--backup " + backup, ""} {
		c.Logf("=== recovery with %q", flag)
		if flag == "" {
			c.loseZooKeeper()
			for b, saved := range disks {
				must(c.T, os.RemoveAll(b.dir))
				c.copyFolder(saved, b.dir)
			}
		}
		o := operator{c.T, c.TempDir(), c.zk}
		c.scanAll(o)
		rebuild(o, flag)
	}
}

// copyFolder keeps the files' times, which brokers use for retention and compaction.
func (c *cluster) copyFolder(from, to string) {
	c.Helper()
	if out, err := testenv.Command(c.Context(), "cp", "-pR", from, to).CombinedOutput(); err != nil {
		c.Fatalf("cp: %v: %s", err, out)
	}
}

// preview runs the build of step 3 with these flags. It returns the report, or the questions and true.
func (o operator) preview(flags ...string) (output string, asked bool) {
	o.Helper()
	out, code := o.try("--dry-run", "--backup old --acls acls.txt", strings.Join(flags, " "), "zk1:2181/kafka", o.zk)
	if code != 0 && code != 4 {
		o.Fatalf("build: exit code %d", code)
	}
	return out, code == 4
}

// wantText expects each pattern in what build has printed, wherever its lines are wrapped.
func (o operator) wantText(output string, patterns ...string) {
	o.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(strings.Join(strings.Fields(output), " ")) {
			o.Errorf("the output lacks %s", pattern)
		}
	}
}

// write follows step 4.
func (o operator) write(flags ...string) string {
	o.Helper()
	return o.paste("--acls acls.txt --zookeeper zk1:2181/kafka\n", "--backup old --acls acls.txt", strings.Join(flags, " "), "zk1:2181/kafka", o.zk+" --yes")
}

// writeWithFirstAnswers builds as a tired operator does, who takes the first answer to each question.
func (o operator) writeWithFirstAnswers(flags ...string) string {
	o.Helper()
	if out, asked := o.preview(flags...); asked {
		for _, point := range firstPrintedFlags.FindAllStringSubmatch(out, -1) {
			flags = append(flags, point[1])
		}
	}
	return o.write(flags...)
}
