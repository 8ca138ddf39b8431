package recovery

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// In these tests, one of two brokers has a stale log that looks like the newer one by its length or its epochs.

func TestStaleLogInOldMessageFormat(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"2.4.1", "0.10.2.2"} {
		t.Run(release, func(t *testing.T) {
			p := startBrokerPair(t, release)
			tails := map[string]int{"longer": 50, "as-long": 20, "shorter": 5}
			for topic := range tails {
				p.create(topic, "1:2", "--config", "message.format.version=0.10.2")
			}
			if release != "0.10.2.2" {
				p.create("lowered", "1:2")
				tails["lowered"] = 10
			}
			for topic := range tails {
				p.acknowledge(topic, 100)
			}
			p.crashWithTails(tails)
			if tails["lowered"] > 0 {
				p.run("topics", "alter", "lowered", "--set", "message.format.version=0.10.2", "--inter-broker-protocol-version", release)
			}
			p.start(2)
			for topic := range tails {
				p.acknowledge(topic, 20)
			}
			p.broker(2).Stop()

			p.rebuild()
			for topic, tail := range tails {
				if stale, newer := p.scanned(1, topic), p.scanned(2, topic); stale.End != int64(100+tail) || newer.LastEpoch != -1 {
					t.Fatalf("want a tail on broker 1 and no epoch on broker 2, got %+v and %+v", stale, newer)
				}
			}
			p.start(1, 2)
			p.checkNothingLost()
		})
	}
}

func TestStaleLogAfterStartEmpty(t *testing.T) {
	p := startBrokerPair(t, "3.9.1")
	topics := []string{"state-deleted", "state-rewritten"}
	for _, topic := range topics {
		p.create(topic, "1")
		p.reassign(topic, "2")
		p.acknowledge(topic, 100)
	}
	p.broker(2).Kill()
	// status calls them leaderless at once, when a new controller may still be reading the znodes that are edited below.
	for _, topic := range topics {
		testenv.Eventually(t, "the controller has taken "+topic+" offline", func() bool {
			return strings.Contains(p.run("zk", "get", "--raw", "/brokers/topics/"+topic+"/partitions/0/state"), `"leader":-1`)
		})
	}
	clear(p.acked) // the remedy gives them up

	// Earlier releases of doctor printed these commands, after which the leader epoch starts again at 0.
	const znode = "/brokers/topics/state-deleted"
	var assignment map[string]any
	must(t, json.Unmarshal([]byte(p.run("zk", "get", "--raw", znode)), &assignment))
	assignment["partitions"] = map[string][]int{"0": {1}}
	data, err := json.Marshal(assignment)
	must(t, err)
	p.run("zk", "delete", znode+"/partitions/0/state")
	p.run("zk", "set", znode, string(data))
	p.run("zk", "delete", "/controller")
	p.acknowledge("state-deleted", 30)

	p.shell(p.remedy("start empty"))
	p.acknowledge("state-rewritten", 30)
	p.start(2) // with its old folders
	p.stopBoth()

	// The old folders have more committed records than the new ones, and only the operator knows that they were given up.
	p.answers = regexp.MustCompile(`(?m)^   - to leave out \d+ folders? on broker 2,.*\n(?:     \S.*\n)*       (--.*)`)
	if _, decided := p.rebuild(); !decided {
		t.Error("build must ask")
	}
	for _, topic := range topics {
		stale, newer := p.scanned(2, topic), p.scanned(1, topic)
		if stale.End != 100 || stale.TopicID != newer.TopicID || (stale.LastEpoch > newer.LastEpoch) != (topic == "state-deleted") {
			t.Fatalf("want one topic id, and an epoch that falls only with a deleted state, got %+v and %+v", stale, newer)
		}
	}
	p.start(1, 2)
	p.checkNothingLost()
}

func TestStaleLogAfterWritesOnEmptiedZooKeeper(t *testing.T) {
	p := startBrokerPair(t, "2.4.1")
	p.create("orders", "2:1")
	p.reassign("orders", "1,2")
	p.acknowledge("orders", 3)
	p.stopBoth()

	p.replaceZooKeeperData(t.TempDir())
	for _, b := range p.brokers {
		must(t, os.Remove(filepath.Join(b.LogDir(), "meta.properties")))
	}
	p.start(1, 2)
	p.create("orders", "1")
	p.acknowledge("orders", 5)
	p.stopBoth()
	p.survivesFallenEpoch("orders")
}

func TestStaleLogAfterWritesOnRestoredBackup(t *testing.T) {
	p := startBrokerPair(t, "3.9.1")
	p.create("orders", "1:2")
	backup := t.TempDir()
	p.zk.Stop()
	must(t, os.CopyFS(backup, os.DirFS(p.zk.DataDir())))
	must(t, p.zk.Restart())
	for _, replicas := range []string{"2,1", "1,2", "2,1", "1,2"} {
		p.reassign("orders", replicas)
	}
	p.acknowledge("orders", 3)
	p.stopBoth()

	p.replaceZooKeeperData(backup)
	p.awaitNoBroker()
	p.start(1)
	p.acknowledge("orders", 5)
	p.broker(1).Stop()
	p.survivesFallenEpoch("orders")
}

// survivesFallenEpoch rebuilds a cluster in which broker 1 has continued a log in an earlier leader epoch.
func (p *brokerPair) survivesFallenEpoch(topic string) {
	p.rebuild()
	if stale, newer := p.scanned(2, topic), p.scanned(1, topic); stale.LastEpoch <= newer.LastEpoch || stale.End >= newer.End {
		p.Fatalf("want the later epoch on the shorter log, got %+v and %+v", stale, newer)
	}
	p.start(1, 2)
	p.checkNothingLost()
}

// A deposed leader in the current format is ordinary, and so is a scanned broker that stays down.
func TestStaleLogOfDeposedLeader(t *testing.T) {
	p := startBrokerPair(t, "3.9.1")
	// Build rotates the order of replicas from topic to topic, so each broker is the first of some.
	for _, topic := range []string{"deposed", "idle-a", "idle-b"} {
		p.create(topic, "1:2")
		p.acknowledge(topic, 100)
	}
	p.create("unused", "1:2,2:1")
	p.crashWithTails(map[string]int{"deposed": 50})
	p.start(2)
	p.acknowledge("deposed", 20)
	p.broker(2).Stop()

	out, decided := p.rebuild()
	if decided {
		t.Error("build must need no decision")
	}
	p.checkCopies(out, 1, "deposed-0")
	p.checkOnlineWithOnlyBroker2()
	p.start(1)
	p.checkNothingLost() // and so broker 1 has truncated its tail

	p.broker(1).Kill()
	p.broker(2).Kill()
	if _, decided := p.rebuild("--gone", "1"); decided {
		t.Error("build must need no decision with --gone")
	}
	p.checkOnlineWithOnlyBroker2()
	p.checkNothingLost() // and so no partition waits for broker 1
}

func (p *brokerPair) checkOnlineWithOnlyBroker2() {
	p.start(2)
	p.awaitStatus("broker 2 leads every partition", func(s program.Status) bool {
		return s.ControlledBy(2) && s.Partitions == 5 && len(s.Leaderless) == 0
	})
	p.readAll()
}

// brokerPair is a cluster of brokers 1 and 2. Its clients use partition 0 of each topic.
type brokerPair struct {
	*clients
	release string
	zk      *testenv.ZKServer
	brokers []*testenv.KafkaServer
	scans   []*logscan.Scan // of the last rebuild
	answers *regexp.Regexp  // finds the flags to add in a refusal, if they are not the first ones
}

// No follower leaves the ISR for lagging, so that it can be elected cleanly after crashWithTails.
const brokerPairSettings = `zookeeper.session.timeout.ms=10000 zookeeper.connection.timeout.ms=60000 replica.lag.time.max.ms=600000
unclean.leader.election.enable=false auto.leader.rebalance.enable=false auto.create.topics.enable=false
replica.high.watermark.checkpoint.interval.ms=200 replica.fetch.backoff.ms=100 log.index.size.max.bytes=4096`

func startBrokerPair(t *testing.T, release string, settings ...string) *brokerPair {
	testenv.KafkaJars(t, release)
	t.Parallel()
	p := &brokerPair{clients: &clients{T: t, acked: map[string][]record{}}, release: release, zk: testenv.ZooKeeper(t), brokers: make([]*testenv.KafkaServer, 2)}
	dirs := []string{t.TempDir(), t.TempDir()}
	t.Cleanup(func() {
		for _, b := range p.brokers {
			if b == nil {
				continue
			}
			if b.Kill(); t.Failed() {
				t.Logf("%s:\n%.1500s", b, b.Output())
			}
		}
	})
	together(t, []int{0, 1}, func(i int) (err error) {
		own := slices.Concat(strings.Fields(brokerPairSettings), settings, []string{fmt.Sprint("broker.id=", i+1)})
		p.brokers[i], err = testenv.StartKafka(testenv.FreePort(t), dirs[i], p.zk.Addr(), release, own...)
		return err
	})
	t.Logf("real: 2 brokers of Apache Kafka %s", release)
	p.seeds = []string{p.broker(1).Addr(), p.broker(2).Addr()}
	p.awaitStatus("both brokers are registered", func(s program.Status) bool { return s.Has(1, 2) && s.Healthy() })
	return p
}

func (p *brokerPair) broker(id int) *testenv.KafkaServer { return p.brokers[id-1] }

func (p *brokerPair) start(ids ...int) {
	p.Helper()
	together(p.T, ids, func(id int) error { return p.broker(id).Start() })
}

func (p *brokerPair) stopBoth() {
	together(p.T, p.brokers, func(b *testenv.KafkaServer) error { b.Stop(); return nil })
}

func (p *brokerPair) run(args ...string) string {
	p.Helper()
	return program.Must(p.T, append(args, "--zookeeper", p.zk.Addr())...)
}

// shell runs commands that the program has printed.
func (p *brokerPair) shell(script string, env ...string) {
	p.Helper()
	cmd := testenv.Command(p.Context(), "sh", "-ec", `zkcontroller() { "$PROGRAM" "$@"; }; `+script)
	cmd.Env = slices.Concat(os.Environ(), env, []string{"PROGRAM=" + program.Path})
	out, err := cmd.CombinedOutput()
	p.Logf("$ %s\n%s", script, out)
	must(p.T, err)
}

func (p *brokerPair) awaitStatus(what string, ok func(program.Status) bool) {
	p.Helper()
	testenv.Eventually(p.T, what, func() bool {
		s, answered := program.StatusOf(p.T, p.zk.Addr())
		return answered && ok(s)
	})
}

func (p *brokerPair) awaitNoBroker() {
	p.Helper()
	p.awaitStatus("the brokers' sessions have expired", func(s program.Status) bool { return s.Has() && s.Controller == nil })
}

func (p *brokerPair) create(topic, assignment string, flags ...string) {
	p.Helper()
	p.run(append([]string{"topics", "create", topic, "--replica-assignment", assignment, "--inter-broker-protocol-version", p.release}, flags...)...)
	p.awaitStatus(topic+" has a leader", program.Status.Healthy)
}

// reassign also raises the leader epoch.
func (p *brokerPair) reassign(topic, replicas string) {
	p.Helper()
	p.run("zk", "create", "/admin/reassign_partitions", fmt.Sprintf(`{"version":1,"partitions":[{"topic":%q,"partition":0,"replicas":[%s]}]}`, topic, replicas))
	p.awaitStatus(topic+" is reassigned", func(s program.Status) bool { return len(s.Reassignments) == 0 && s.Healthy() })
}

// produce writes n records in batches of up to ten.
func (p *brokerPair) produce(topic string, n int, acks kgo.Acks) (written []record) {
	p.Helper()
	producer := p.open(kgo.DisableIdempotentWrite(), kgo.RequiredAcks(acks), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ManualFlushing())
	defer producer.Close()
	results := make(chan error, n)
	records := make([]*kgo.Record, n)
	for i := range records {
		p.written++
		records[i] = &kgo.Record{Topic: topic, Value: fmt.Append(nil, p.written)}
		producer.Produce(p.patiently(), records[i], func(_ *kgo.Record, err error) { results <- err })
		if i%10 == 9 || i == n-1 {
			must(p.T, producer.Flush(p.patiently()))
		}
	}
	for range n {
		must(p.T, <-results)
	}
	for _, r := range records {
		written = append(written, recordOf(r))
	}
	return written
}

func (p *brokerPair) acknowledge(topic string, n int) {
	p.Helper()
	p.acked[topic] = append(p.acked[topic], p.produce(topic, n, kgo.AllISRAcks())...)
}

// crashWithTails kills both brokers, of which leader 1 then has so many records more in each topic.
// ZooKeeper is down meanwhile, so broker 2 stays in the ISR however long this takes.
func (p *brokerPair) crashWithTails(tails map[string]int) {
	p.zk.Stop()
	p.broker(2).Kill()
	for topic, n := range tails {
		p.produce(topic, n, kgo.LeaderAck())
	}
	p.broker(1).Kill()
	must(p.T, p.zk.Restart())
	p.awaitNoBroker()
}

// remedy returns the commands of doctor's remedy that begins with these words.
func (p *brokerPair) remedy(words string) string {
	p.Helper()
	out, _ := program.Run(p.T, "doctor", "--probe=false", "-o", "json", "--zookeeper", p.zk.Addr())
	var doctor struct{ Findings []report.Finding }
	must(p.T, json.NewDecoder(strings.NewReader(out)).Decode(&doctor))
	for _, f := range doctor.Findings {
		var commands []string
		for _, r := range f.Remedy { // an entry without words continues the one before it
			if strings.HasPrefix(r.Do, words) || commands != nil && r.If+r.Do == "" {
				commands = append(commands, r.Run)
			} else if commands != nil {
				break
			}
		}
		if commands != nil {
			return strings.Join(commands, "\n")
		}
	}
	p.Fatalf("doctor has no remedy %q:\n%s", words, out)
	return ""
}

func (p *brokerPair) replaceZooKeeperData(from string) {
	p.Helper()
	p.zk.Stop()
	must(p.T, errors.Join(os.RemoveAll(p.zk.DataDir()), os.CopyFS(p.zk.DataDir(), os.DirFS(from))))
	must(p.T, p.zk.Restart())
}

// firstPrintedFlags matches each numbered point of a refusal, up to the flags of its first choice.
var firstPrintedFlags = regexp.MustCompile(`(?m)^\d+\. .*\n(?: .*\n)*?       (--.*)`)

// rebuild replaces ZooKeeper's data with what build makes of the stopped brokers' disks. If build
// refuses, it adds the first flags that are offered for each point, and returns true.
func (p *brokerPair) rebuild(flags ...string) (output string, decided bool) {
	p.Helper()
	dir := p.TempDir()
	rebuilt := filepath.Join(dir, "rebuilt")
	args := append([]string{"recover", "build", "--brokers", "1,2", "--data-dir", rebuilt}, flags...)
	p.scans = nil
	for _, b := range p.brokers {
		file, text := filepath.Join(dir, fmt.Sprintf("broker-%d.json", b.ID)), program.Must(p.T, "recover", "scan", b.LogDir())
		p.Log(text)
		must(p.T, os.WriteFile(file, []byte(text), 0o600))
		scan, err := logscan.Open(file)
		must(p.T, err)
		if len(scan.Unknown) > 0 {
			p.Errorf("%s has written files that the scan does not know: %+v", b, scan.Unknown)
		}
		p.scans, args = append(p.scans, scan), append(args, file)
	}
	output, code := program.Run(p.T, args...)
	if decided = code == 4; decided {
		p.Logf("build refuses:\n%s", output)
		if _, err := os.Stat(rebuilt); !errors.Is(err, os.ErrNotExist) {
			p.Fatalf("a refusal must write nothing, got %v for %s", err, rebuilt)
		}
		answers := firstPrintedFlags
		if p.answers != nil {
			answers = p.answers
		}
		for _, point := range answers.FindAllStringSubmatch(output, -1) {
			args = append(args, strings.Fields(point[1])...)
		}
		output, code = program.Run(p.T, args...)
	}
	if p.Logf("$ %s\n%s", report.Command(args...), output); code != 0 {
		p.Fatalf("build: exit code %d", code)
	}
	p.replaceZooKeeperData(rebuilt)
	return output, decided
}

func (p *brokerPair) scanned(broker int, topic string) logscan.Replica {
	p.Helper()
	replicas := p.scans[broker-1].Replicas
	i := slices.IndexFunc(replicas, func(r logscan.Replica) bool { return r.Topic == topic })
	if i < 0 {
		p.Fatalf("the scan of broker %d lacks %s", broker, topic)
	}
	return replicas[i]
}

// checkCopies runs the commands that save folders, and expects a copy of one folder and nothing else.
func (p *brokerPair) checkCopies(output string, broker int, folder string) {
	p.Helper()
	save := p.TempDir()
	p.shell(folderCommands.FindString(output), "SAVE="+save)
	copies, _ := filepath.Glob(save + "/*/*")
	if len(copies) != 1 || filepath.Base(copies[0]) != folder {
		p.Errorf("want a copy of %s, got %q", folder, copies)
	} else if diff := cmp.Diff(p.contents(filepath.Join(p.broker(broker).LogDir(), folder, "*")), p.contents(copies[0]+"/*")); diff != "" {
		p.Errorf("%s (-original +copy):\n%s", folder, diff)
	}
}

// contents reads the files that match a pattern, by their base names.
func (p *brokerPair) contents(pattern string) map[string][]byte {
	p.Helper()
	names, _ := filepath.Glob(pattern)
	if len(names) == 0 {
		p.Fatalf("no file matches %s", pattern)
	}
	all := map[string][]byte{}
	for _, name := range names {
		data, err := os.ReadFile(name)
		must(p.T, err)
		all[filepath.Base(name)] = data
	}
	return all
}

// checkNothingLost expects exactly the acknowledged records, and that all replicas are in sync with equal segments.
func (p *brokerPair) checkNothingLost() {
	p.Helper()
	p.awaitStatus("all replicas are in sync", program.Status.Healthy)
	p.readAll()
	for topic := range p.acked {
		var znode struct{ Partitions map[string][]int }
		must(p.T, json.Unmarshal([]byte(p.run("zk", "get", "--raw", "/brokers/topics/"+topic)), &znode))
		segments := func(id int) map[string][]byte {
			return p.contents(filepath.Join(p.broker(id).LogDir(), topic+"-0", "*.log"))
		}
		// An old broker that is in the ISR from the start may still truncate to its high watermark and fetch again.
		testenv.Eventually(p.T, "the replicas of "+topic+" have equal segments", func() bool {
			return len(znode.Partitions["0"]) == 1 || maps.EqualFunc(segments(1), segments(2), bytes.Equal)
		})
	}
}
