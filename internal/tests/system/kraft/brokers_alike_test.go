package kraft

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftprocess"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// eitherBroker is a process of Kafka 3.9.1 or of "broker --controller" with the same configuration.
type eitherBroker struct {
	*clientRig
	whole     testing.TB // owns the process, which must outlast the row that starts it
	kind      string     // "real" or "emulated"
	id, port  int
	addr, dir string
	process   *testenv.Process
}

func newEitherBroker(r *clientRig, kind string, id int) *eitherBroker {
	b := &eitherBroker{clientRig: r, whole: r.t, kind: kind, id: id, port: r.freePort(), dir: r.t.TempDir()}
	b.addr = fmt.Sprint("127.0.0.1:", b.port)
	r.seeds = append(r.seeds, b.addr)
	return b
}

func forEitherBroker(t *testing.T, test func(*eitherBroker)) {
	krafttest.Full(t)
	for _, kind := range []string{"real", "emulated"} {
		t.Run(kind, func(t *testing.T) { test(newEitherBroker(newClientRig(t, zktest.StartZooKeeper(t)), kind, 1)) })
	}
}

func migrationKeys(port int) string {
	return fmt.Sprintf("zookeeper.metadata.migration.enable=true controller.quorum.voters=3000@127.0.0.1:%d controller.listener.names=CONTROLLER "+
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT", port)
}

// launch starts the process with more keys, separated by spaces.
func (b *eitherBroker) launch(keys string) {
	for name, text := range map[string]string{
		"server.properties": fmt.Sprintf("broker.id=%d listeners=PLAINTEXT://%s zookeeper.connect=%s log.dirs=logs offsets.topic.replication.factor=1 "+
			"offsets.topic.num.partitions=2 log.cleaner.dedupe.buffer.size=2097152 %s", b.id, b.addr, b.zk.Connect(), keys),
		"log4j.properties": "log4j.rootLogger=ERROR,out log4j.appender.out=org.apache.log4j.ConsoleAppender log4j.appender.out.layout=org.apache.log4j.SimpleLayout " +
			"log4j.logger.kafka.controller.KafkaController=INFO",
	} {
		b.must(os.WriteFile(filepath.Join(b.dir, name), []byte(strings.ReplaceAll(text, " ", "\n")), 0o600))
	}
	args := []string{binary, "broker", "--controller", "--config"}
	if b.kind == "real" {
		args = []string{"java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dlog4j.configuration=file:log4j.properties", "-cp", filepath.Join(kafka39(b.t), "*"), "kafka.Kafka"}
	}
	cmd := exec.CommandContext(b.ctx, args[0], append(args[1:], "server.properties")...)
	cmd.Dir = b.dir
	b.process = testenv.Start(b.whole, "the "+b.kind+" broker", cmd)
}

// start is like launch, and waits until a controller has told the broker of the live brokers.
func (b *eitherBroker) start(keys string) {
	b.launch(keys)
	b.await("the broker serves", func() bool { return hasMetadata(b.ctx, b.addr) })
}

func hasMetadata(ctx context.Context, broker string) bool {
	conn, err := wire.Dial(ctx, broker, wire.DialOptions{})
	if err != nil {
		return false
	}
	defer conn.Close()
	resp, err := conn.Request(ctx, &kmsg.MetadataRequest{Version: 1})
	return err == nil && len(resp.(*kmsg.MetadataResponse).Brokers) > 0
}

func (b *eitherBroker) end(signal syscall.Signal) {
	_ = b.process.Cmd.Process.Signal(signal) // it may have ended
	<-b.process.Exited
}

// exitCode waits until the broker ends by itself.
func (b *eitherBroker) exitCode() int {
	<-b.process.Exited
	return b.process.Cmd.ProcessState.ExitCode()
}

// files returns the contents of the files that match a pattern.
func (b *eitherBroker) files(pattern string) (all string) {
	names, _ := filepath.Glob(filepath.Join(b.dir, pattern))
	for _, name := range names {
		data, _ := os.ReadFile(name)
		all += string(data)
	}
	return all
}

func (b *eitherBroker) create(topics ...string) {
	for _, topic := range topics {
		b.ask(b.addr, "CreateTopics", 7, `{"Topics":[{"Topic":%q,"NumPartitions":1,"ReplicationFactor":%d}]}`, topic, len(b.seeds))
		b.produce(topic)
	}
}

// state returns a partition as ZooKeeper has it, with a partition epoch that no broker has passed.
func (b *eitherBroker) state(topic string, n int32) *control.PartitionState {
	tp := kafka.TopicPartition{Topic: topic, Partition: n}
	t, err := zkpaths.DecodeTopic(topic, []byte(b.zk.Data(zkpaths.TopicPath(topic))))
	b.must(err)
	l, err := zkpaths.DecodePartitionState(tp, []byte(b.zk.Data(zkpaths.PartitionStatePath(tp))), 100)
	b.must(err)
	return &control.PartitionState{TopicPartition: tp, TopicID: t.ID, Leadership: l, ReplicaAssignment: kafka.ReplicaAssignment{Replicas: t.Partitions[n].Replicas}}
}

// header imitates the KRaft controller. Brokers accept a broker epoch above their own.
func (b *eitherBroker) header() control.Header {
	epoch, err := zkpaths.DecodeEpoch([]byte(b.zk.Data(zkpaths.ControllerEpoch)))
	b.must(err)
	return control.Header{ControllerID: 3000, ControllerEpoch: epoch, BrokerEpoch: 1 << 50, KRaft: true}
}

func (b *eitherBroker) control(r control.Request, want kafka.ErrorCode) {
	b.t.Helper()
	conn, err := wire.Dial(b.ctx, b.addr, wire.DialOptions{})
	b.must(err)
	defer conn.Close()
	resp, err := conn.Control(b.ctx, r, wire.MaxVersion(r.Kind()), nil)
	b.must(err)
	b.expect(resp.Error == want, "%s: %s, want %s", r.Kind(), resp.Error, want)
	for tp, code := range resp.Errors {
		b.expect(code == want, "%s: %s: %s, want %s", r.Kind(), tp, code, want)
	}
}

// awaitKRaft waits until the broker has handled the KRaft controller's requests so far.
func (b *eitherBroker) awaitKRaft(kc *kraftprocess.Controller, marker string) {
	b.must(kc.AwaitState(b.ctx, kraftprocess.DualWrite))
	b.await("the KRaft controller creates a topic", func() bool {
		_, codes := b.send(kc.Addr(), "CreateTopics", 7, `{"Topics":[{"Topic":%q,"NumPartitions":1,"ReplicationFactor":%d}]}`, marker, len(b.seeds))
		return codes == ""
	})
	b.await("the broker knows "+marker, func() bool { return b.knows(b.addr, marker) })
}

func TestBrokersMigrateAlike(t *testing.T) {
	forEitherBroker(t, func(b *eitherBroker) {
		b.start("")
		b.create("pay", "log")
		b.row("M-035", b.refusesKRaft)
		b.end(syscall.SIGTERM)
		port := b.freePort()
		b.start(migrationKeys(port))
		b.row("serves without a quorum", func() { b.produce("pay") })
		epoch, topics := b.header().ControllerEpoch, fmt.Sprintf("%#v %#v", b.state("pay", 0), b.state("log", 0))
		kc := b.startQuorum(port, map[string]string{"broker.session.timeout.ms": "600000"})
		b.awaitKRaft(kc, "first")
		b.row("M-002", func() {
			claim, _ := b.zk.Node(zkpaths.Controller)
			b.expect(claim.Stat.EphemeralOwner == 0 && b.holder().KRaftEpoch == 1 && b.header().ControllerEpoch == epoch+1, "/controller: %+v", claim)
			b.expect(topics == fmt.Sprintf("%#v %#v", b.state("pay", 0), b.state("log", 0)), "the topics have changed from %s", topics)
			offset := func() int64 {
				m, _ := zkpaths.DecodeMigration([]byte(b.zk.Data(zkpaths.Migration)))
				return m.MetadataOffset
			}
			first := max(offset(), 0)
			b.await("/migration grows", func() bool { return offset() > first })
			b.await("the old controller resigns", func() bool { return strings.Contains(strings.ToLower(b.process.Output()), "resigned") })
		})
		b.row("controlled shutdown", func() {
			meta := strings.SplitAfter(b.files("logs/meta.properties"), "directory.id=")[1][:22]
			b.end(syscall.SIGTERM)
			_, err := kc.AwaitEntry(b.ctx, "granted a controlled shutdown", 1)
			b.must(err)
			b.await("pay has no leader", func() bool { return b.state("pay", 0).Leader == kafka.NoLeader })
			b.start(migrationKeys(port))
			b.expect(strings.Contains(b.files("logs/meta.properties"), meta), "the directory id has changed")
		})
		b.row("forwards to KRaft", func() {
			b.awaitZnode("/latest_producer_id_block", fmt.Sprintf(`"block_start":"%d"`, b.producerID(b.addr)+1000)) // KRaft writes the next block
			b.administer(b.addr)
			b.await("a group has a coordinator", func() bool {
				_, codes := b.send(b.addr, "FindCoordinator", 3, `{"CoordinatorKey":"g"}`)
				return codes == ""
			})
			b.awaitZnode("/config/topics/__consumer_offsets", "compact")
		})
		b.awaitKRaft(kc, "second")
		b.row("M-036", b.takesEqualEpoch)
		kc.Kill()
		b.row("M-037", b.setsStraysAside)
		b.row("full UpdateMetadata", b.dropsUnlistedTopics)
		b.row("stays a candidate", func() {
			s, err := zkstore.Dial(b.ctx, zkstore.Options{Servers: []string{b.zk.Connect()}, SessionTimeout: 40 * time.Second}, func(zkpaths.Notice) {})
			b.must(err)
			defer s.Close(b.ctx)
			_, err = s.Transact(b.ctx, []zkpaths.Write{{Op: zkpaths.Delete, Path: zkpaths.Migration, Version: -1}, {Op: zkpaths.Delete, Path: zkpaths.Controller, Version: -1}})
			b.must(err)
			b.await("the broker is the controller", func() bool { return b.holder().Broker == 1 && b.knows(b.addr, "log") })
			b.create("back")
		})
	})
}

// fetchError returns the error codes for a fetch of partition 0.
func (b *eitherBroker) fetchError(topic string, replica, leaderEpoch int32) string {
	_, codes := b.send(b.addr, "Fetch", 11, `{"ReplicaID":%d,"Topics":[{"Topic":%q,"Partitions":[{"CurrentLeaderEpoch":%d,"PartitionMaxBytes":1}]}]}`, replica, topic, leaderEpoch)
	return codes
}

func (b *eitherBroker) refusesKRaft() {
	s := b.state("pay", 0)
	s.LeaderEpoch++
	b.control(&control.LeaderAndISRRequest{Header: b.header(), Partitions: []*control.PartitionState{s}}, kafka.UnknownServerError)
	b.expect(b.fetchError("pay", -1, s.LeaderEpoch-1) == "", "the leader epoch has changed")
}

func (b *eitherBroker) takesEqualEpoch() {
	b.produce("second")
	s := b.state("second", 0)
	s.Replicas = append(s.Replicas, 2)
	r := &control.LeaderAndISRRequest{Header: b.header(), Partitions: []*control.PartitionState{s}}
	r.BrokerEpoch = 0
	b.control(r, kafka.StaleBrokerEpoch)
	b.expect(b.fetchError("second", 2, s.LeaderEpoch) != "", "broker 2 can fetch before it is a replica")
	r.Header = b.header()
	b.control(r, kafka.NoError)
	b.expect(b.fetchError("second", 2, s.LeaderEpoch) == "", "broker 2 has not become a replica")
}

func (b *eitherBroker) setsStraysAside() {
	recreated := b.state("second", 0)
	recreated.TopicID[15]++
	b.control(&control.LeaderAndISRRequest{Header: b.header(), Full: true, Partitions: []*control.PartitionState{b.state("pay", 0), recreated}}, kafka.NoError)
	for _, topic := range []string{"log", "second"} {
		b.expect(strings.Contains(b.files("logs/"+topic+"-0.*-stray/*.log"), "a record of "+topic), "%s has no stray folder with its record", topic)
		b.expect(b.files("logs/"+topic+"-0/*.log") == "", "%s still has its old log", topic)
	}
	b.expect(b.fetchError("log", -1, -1) != "" && b.fetchError("pay", -1, -1) == "", "only pay should be served")
	b.expect(strings.Contains(b.files("logs/pay-0/*.log"), "a record of pay"), "pay has lost its record")
}

func (b *eitherBroker) dropsUnlistedTopics() {
	self := kafka.Broker{ID: 1, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "127.0.0.1", Port: int32(b.port)}}}
	b.control(&control.UpdateMetadataRequest{Header: b.header(), Metadata: &control.Metadata{Full: true, LiveBrokers: []kafka.Broker{self},
		Partitions: []*control.PartitionState{b.state("__consumer_offsets", 0)}}}, kafka.NoError)
	topics := b.ask(b.addr, "Metadata", 12, `{}`).(*kmsg.MetadataResponse).Topics
	b.expect(len(topics) == 1 && len(topics[0].Partitions) == 2, "want only the listed topic, with both its partitions: %+v", topics)
}

func TestBrokersRefuseToStartAlike(t *testing.T) {
	forEitherBroker(t, func(b *eitherBroker) {
		for _, c := range []struct{ row, keys, text string }{
			{"K-030", "inter.broker.protocol.version=3.3", "to 3.4 or higher"},
			{"K-031", "broker.id=-1", "broker.id generation is incompatible with ZooKeeper migration"},
			{"K-034", "controller.quorum.voters=", "controller.quorum.voters must contain a parseable set of controllers"},
			{"K-034", "controller.listener.names=", "must not be empty when running in ZooKeeper migration mode"},
			{"K-034", "zookeeper.metadata.migration.enable=false", "must be empty when not running in KRaft mode"},
			{"K-034", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT", "CONTROLLER"},
			{"K-036", "inter.broker.protocol.version=3.6 log.dirs=a,b", "ZooKeeper migration with multiple log directories"},
		} {
			b.row(c.row, func() {
				b.launch(migrationKeys(b.freePort()) + " " + c.keys)
				b.expect(b.exitCode() != 0 && strings.Contains(b.process.Output(), c.text), "with %s, want %q in:\n%s", c.keys, c.text, b.process.Output())
			})
		}
	})
}

// A real broker in migration mode also forwards to a ZooKeeper controller.
func TestMixedBrokersMigrate(t *testing.T) {
	krafttest.Full(t)
	r := newClientRig(t, zktest.StartZooKeeper(t))
	ours, theirs, port := newEitherBroker(r, "emulated", 1), newEitherBroker(r, "real", 2), r.freePort()
	ours.start(migrationKeys(port))
	theirs.start(migrationKeys(port))
	theirs.create("pay")
	kc := r.startQuorum(port, map[string]string{"broker.session.timeout.ms": "600000"})
	theirs.awaitKRaft(kc, "made")
	for _, b := range []*eitherBroker{theirs, ours} { // each leader sends AlterPartition for the other
		b.end(syscall.SIGTERM)
		r.await("the broker has left the ISR", func() bool { return len(b.state("pay", 0).ISR) == 1 })
		r.produce("pay")
		b.start(migrationKeys(port))
		r.await("the broker is back in the ISR", func() bool { return len(b.state("pay", 0).ISR) == 2 })
	}
	log := ours.files("logs/pay-0/*.log")
	r.expect(strings.Count(log, "a record of pay") == 3 && log == theirs.files("logs/pay-0/*.log"), "the logs differ or lack records")
}

// The directory that fails holds no partition.
func TestFailedLogDirStopsBrokersAlike(t *testing.T) {
	forEitherBroker(t, func(b *eitherBroker) {
		b.start(migrationKeys(b.freePort()) + " log.dirs=a,b")
		b.create("pay")
		empty := filepath.Join(b.dir, "a")
		if b.files("a/pay-0/*.log") != "" {
			empty = filepath.Join(b.dir, "b")
		}
		conn, err := wire.Dial(b.ctx, b.addr, wire.DialOptions{})
		b.must(err)
		defer conn.Close()
		b.must(os.Rename(empty, empty+".gone"))
		b.must(os.WriteFile(empty, nil, 0o600))
		// The broker may exit before it answers.
		conn.Request(b.ctx, &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "log", NumPartitions: 1, ReplicationFactor: 1}}})
		code := b.exitCode()
		b.expect(code == 1 && regexp.MustCompile("log directory has failed (in|during) migration mode").MatchString(b.process.Output()), "the broker ended with exit code %d", code)
	})
}
