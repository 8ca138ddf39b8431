package manual

import (
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	written      = 100 // the records of orders-0
	shortSession = "zookeeper.session.timeout.ms=6000"
)

// broker is a process of Kafka, or of an emulated broker.
type broker interface {
	Start() error
	Stop()
	Kill()
	Addr() string
	LogDir() string
}

// site is a cluster of separate processes. Brokers 2 and 3 have orders-0, and broker 1 has the groups' offsets.
type site struct {
	*Reader
	zk      *testenv.ZKServer
	brokers map[kafka.BrokerID]broker
	runs    []*testenv.Process // the instances of run that are up, oldest first
	runID   int                // of the newest
}

func newSite(t *testing.T, startBroker func(s *site, settings ...string) broker) *site {
	testenv.DependOnProgram()
	s := &site{zk: testenv.ZooKeeper(t, testenv.WithProgram(program)), brokers: map[kafka.BrokerID]broker{}, runID: 1000}
	s.Reader = &Reader{T: t, Dir: t.TempDir(),
		Env: append(os.Environ(), "PATH="+filepath.Dir(program)+":"+os.Getenv("PATH"), "ZKC_ZOOKEEPER="+s.zk.Addr())}
	for id := kafka.BrokerID(1); id <= 3; id++ {
		s.brokers[id] = startBroker(s, fmt.Sprint("broker.id=", id), shortSession, "offsets.topic.num.partitions=1",
			"controlled.shutdown.retry.backoff.ms=100", "auto.leader.rebalance.enable=false")
	}
	s.succeed("zkcontroller topics create __consumer_offsets --replica-assignment 1 --force")
	s.succeed("zkcontroller topics create orders --replica-assignment 2:3")
	s.succeed("zkcontroller wait")
	s.produce(written)
	return s
}

func startKafka(s *site, settings ...string) broker {
	return testenv.KafkaBroker(s.T, s.zk.Addr(), "3.9.1", settings...)
}

type emulatedBroker struct {
	site            *site
	addr, dir, file string
	process         *testenv.Process
}

func startEmulated(s *site, settings ...string) broker {
	b := &emulatedBroker{site: s, addr: fmt.Sprint("127.0.0.1:", testenv.FreePort(s)), dir: s.TempDir()}
	b.file = testenv.PropertiesFile(s, strings.Join(settings, " ")+" listeners=PLAINTEXT://"+b.addr+" log.dirs="+b.dir)
	s.must(b.Start())
	return b
}

func (b *emulatedBroker) Start() error {
	b.process = b.site.serve("broker --controller --config " + b.file)
	b.process.AwaitMatch(`(msg=registered)`)
	return nil
}

func (b *emulatedBroker) Stop()          { b.process.Stop(testenv.Patience) }
func (b *emulatedBroker) Kill()          { b.process.Kill() }
func (b *emulatedBroker) Addr() string   { return b.addr }
func (b *emulatedBroker) LogDir() string { return b.dir }

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) serve(args string) *testenv.Process {
	return testenv.Start(s, args, s.shell(context.Background(), "/bin/sh", "exec zkcontroller "+args))
}

func (s *site) startBrokers(ids ...kafka.BrokerID) {
	for _, id := range ids {
		s.must(s.brokers[id].Start())
	}
}

// startRun does not wait for anything, since the page must say what to wait for.
func (s *site) startRun(flags string) {
	s.runID++
	args := fmt.Sprintf("run --broker-id %d --listener PLAINTEXT://127.0.0.1:0 --set %s %s", s.runID, shortSession, flags)
	s.runs = append(s.runs, s.serve(args))
}

func (s *site) awaitLog(message string) {
	s.runs[len(s.runs)-1].AwaitMatch(`(msg="?` + message + `)`)
}

func (s *site) stopOldestRun() {
	s.runs[0].Stop(testenv.Patience)
	s.runs = s.runs[1:]
}

// awaitOutput repeats a command until it prints want, in which "..." stands for any text.
func (r *Reader) awaitOutput(command, want string) {
	r.Helper()
	err := testenv.Poll(testenv.Patience, func() error {
		if got, _ := r.run(command); !patternOf(want).MatchString(words(got)) {
			return fmt.Errorf("$ %s\n%s\nwant %s", command, got, want)
		}
		return nil
	})
	if err != nil {
		r.Fatal(err)
	}
}

// withClient calls do with a new client, which knows no leader or offset from before a failure.
func (s *site) withClient(do func(context.Context, *kgo.Client) error) {
	s.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.brokers[1].Addr()), kgo.RequiredAcks(kgo.AllISRAcks()), kgo.MetadataMinAge(100*time.Millisecond))
	s.must(err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(s.Context(), testenv.Patience)
	defer cancel()
	s.must(do(ctx, client))
}

func (s *site) produce(n int) {
	records := make([]*kgo.Record, n)
	for i := range records {
		records[i] = &kgo.Record{Topic: "orders", Value: fmt.Append(nil, i)}
	}
	s.withClient(func(ctx context.Context, c *kgo.Client) error { return c.ProduceSync(ctx, records...).FirstErr() })
}

func (s *site) commit(offset int64) {
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, offset, -1)
	s.withClient(func(ctx context.Context, c *kgo.Client) error {
		return kadm.NewClient(c).CommitAllOffsets(ctx, "billing", offsets)
	})
}

func (s *site) folder(id kafka.BrokerID) string {
	return filepath.Join(s.brokers[id].LogDir(), "orders-0")
}

// recordsIn counts the records in a partition's folder, which has one segment.
func (s *site) recordsIn(folder string) (n int) {
	const lengthAt, lengthEnd = 8, 12
	segment, err := os.ReadFile(filepath.Join(folder, "00000000000000000000.log"))
	if os.IsNotExist(err) { // an emulated broker keeps no file for an empty log
		return 0
	}
	s.must(err)
	for len(segment) > 0 {
		var batch kmsg.RecordBatch
		if batch.ReadFrom(segment) != nil { // it is being written
			break
		}
		n += int(batch.NumRecords)
		segment = segment[lengthEnd+binary.BigEndian.Uint32(segment[lengthAt:]):]
	}
	return n
}

// expectAllRecords waits until the replicas are in sync, and counts the records of each.
func (s *site) expectAllRecords(after string) {
	s.Helper()
	s.succeed("zkcontroller wait")
	// A follower joins the ISR at the high watermark, which may be old after a crash.
	testenv.Eventually(s, "the replicas are alike", func() bool { return s.recordsIn(s.folder(2)) == s.recordsIn(s.folder(3)) })
	if n := s.recordsIn(s.folder(2)); n != written {
		s.Fatalf("after %s, %d of %d records are left", after, n, written)
	}
	s.Logf("after %s, both replicas have all %d records", after, written)
}
