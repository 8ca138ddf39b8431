package apachetools

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

func TestMain(m *testing.M) { program.Main(m) }

// onEachKind runs a test for emulated brokers and, with TEST_FULL, for Kafka's.
func onEachKind(t *testing.T, test func(t *testing.T, onKafka bool)) {
	t.Run("emulated", func(t *testing.T) { test(t, false) })
	if testenv.Full() {
		t.Run("kafka", func(t *testing.T) { test(t, true) })
	}
}

// broker is a process of Kafka 3.9.1 or of an emulated broker.
type broker interface {
	Addr() string
	Start() error
	Stop()
	Signal(syscall.Signal) error
}

type emulated struct {
	t            *testing.T
	addr, config string
	process      *testenv.Process
}

func (b *emulated) Addr() string                    { return b.addr }
func (b *emulated) Stop()                           { b.process.Stop(testenv.Patience) }
func (b *emulated) Signal(sig syscall.Signal) error { return b.process.Cmd.Process.Signal(sig) }

func (b *emulated) Start() error {
	b.process = program.Start(b.t, "the broker at "+b.addr, "broker", "--config", b.config, "--controller")
	return nil
}

// cluster has the brokers 1 to 3, each of which may be the controller.
type cluster struct {
	t         *testing.T
	zookeeper *testenv.ZKServer
	session   *zkstore.Session
	brokers   map[kafka.BrokerID]broker
	up        map[kafka.BrokerID]bool
}

func startCluster(t *testing.T, onKafka bool) *cluster {
	c := &cluster{t: t, zookeeper: testenv.ZooKeeper(t), brokers: map[kafka.BrokerID]broker{}, up: map[kafka.BrokerID]bool{}}
	for id := kafka.BrokerID(1); id <= 3; id++ {
		settings := []string{fmt.Sprintf("broker.id=%d", id), "auto.leader.rebalance.enable=false", "controlled.shutdown.retry.backoff.ms=100"}
		c.up[id] = true
		if onKafka {
			c.brokers[id] = testenv.KafkaBroker(t, c.zookeeper.Addr(), "3.9.1", settings...)
			continue
		}
		b := &emulated{t: t, addr: fmt.Sprintf("127.0.0.1:%d", testenv.FreePort(t))}
		settings = append(settings, "listeners=PLAINTEXT://"+b.addr, "zookeeper.connect="+c.zookeeper.Addr(), "log.dirs="+t.TempDir())
		b.config = c.file(strings.Join(settings, "\n"))
		c.brokers[id] = b
		c.start(id)
	}
	var err error
	c.session, err = zkstore.Dial(t.Context(), zkstore.Options{Servers: []string{c.zookeeper.Addr()}, SessionTimeout: 40 * time.Second}, func(zkpaths.Notice) {})
	c.check(err)
	t.Cleanup(c.closeSession)
	c.settle()
	return c
}

func (c *cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// file returns the path of a new file with this text.
func (c *cluster) file(text string) string {
	path := filepath.Join(c.t.TempDir(), "file")
	c.check(os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (c *cluster) start(id kafka.BrokerID) {
	c.check(c.brokers[id].Start())
	c.up[id] = true
}

func (c *cluster) stop(id kafka.BrokerID) {
	c.brokers[id].Stop()
	delete(c.up, id)
	c.settle()
}

// The two ways to a cluster.
const (
	byBrokers   = "--bootstrap-server"
	byZooKeeper = "--zookeeper"
)

// address returns the flags of a way. Broker 1 is the only bootstrap server.
func (c *cluster) address(way string) []string {
	if way == byZooKeeper {
		return []string{way, c.zookeeper.Addr()}
	}
	return []string{way, c.brokers[1].Addr()}
}

// words splits a command line. It replaces TOPIC by topic, "" by an empty word, and a word @TEXT by a file with that text.
func (c *cluster) words(line, topic string) []string {
	words := strings.Fields(strings.ReplaceAll(line, "TOPIC", topic))
	for i, word := range words {
		if text, ok := strings.CutPrefix(word, "@"); ok {
			words[i] = c.file(text)
		} else if word == `""` {
			words[i] = ""
		}
	}
	return words
}

// prepare runs a command of ours that must succeed, and waits for its effect.
func (c *cluster) prepare(line, topic string) {
	c.t.Helper()
	c.prepareBy(byBrokers, line, topic)
}

func (c *cluster) prepareBy(way, line, topic string) {
	c.t.Helper()
	program.Must(c.t, append(c.words(line, topic), c.address(way)...)...)
	c.settle()
}

func (c *cluster) znodes() *zkmeta.Cluster {
	c.t.Helper()
	z, err := zkmeta.Read(c.t.Context(), c.session)
	c.check(err)
	return z
}

func (c *cluster) closeSession() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = c.session.Close(ctx) // ZooKeeper may be down
}
