package recovery

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// together calls do for all servers at once, as members of an ensemble wait for each other.
func together[T any](t *testing.T, servers []T, do func(T) error) {
	t.Helper()
	errs := make([]error, len(servers))
	var done sync.WaitGroup
	for i, s := range servers {
		done.Go(func() { errs[i] = do(s) })
	}
	done.Wait()
	must(t, errors.Join(errs...))
}

// member is an Apache ZooKeeper server with a dataLogDir of its own.
type member struct {
	*testenv.ZKServer
	dir string
}

func (m *member) logDir() string { return filepath.Join(m.dir, "logs") }

// wipe removes the data of a stopped server, but not its myid.
func (m *member) wipe() error {
	return errors.Join(os.RemoveAll(m.DataDir()+"/version-2"), os.RemoveAll(m.logDir()+"/version-2"))
}

type ensemble []*member

func startEnsemble(t *testing.T, size int) (e ensemble) {
	opts := []testenv.ZKOption{testenv.WithTick(2 * time.Second), testenv.WithKey("preAllocSize", "64")}
	for id := 1; id <= size; id++ {
		m := &member{dir: t.TempDir()}
		e = append(e, m)
		if size > 1 {
			port := testenv.FreePorts(t, 2)
			opts = append(opts, testenv.WithKey(fmt.Sprint("server.", id), fmt.Sprintf("127.0.0.1:%d:%d", port, port+1)))
			must(t, os.Mkdir(m.dir+"/data", 0o700))
			must(t, os.WriteFile(m.dir+"/data/myid", []byte(strconv.Itoa(id)), 0o600))
		}
	}
	t.Cleanup(e.kill)
	together(t, e, func(m *member) (err error) {
		m.ZKServer, err = testenv.StartZooKeeper(m.dir, append([]testenv.ZKOption{testenv.WithKey("dataLogDir", m.logDir())}, opts...)...)
		return err
	})
	t.Logf("real: %d of %s", size, e[0])
	return e
}

func (e ensemble) start(t *testing.T) { together(t, e, (*member).Restart) }

func (e ensemble) kill() {
	for _, m := range e {
		if m.ZKServer != nil {
			m.Kill()
		}
	}
}

func (e ensemble) addresses() string {
	var all []string
	for _, m := range e {
		all = append(all, m.Addr())
	}
	return strings.Join(all, ",")
}

// backUp copies the folders of a running member, and returns the value for --backup.
func (e ensemble) backUp(t *testing.T) string {
	m, marker := e[0], fmt.Sprint("/backup-", time.Now().UnixNano())
	program.Must(t, "zk", "create", marker, "--zookeeper", m.Addr())
	testenv.Eventually(t, "the member has logged all earlier writes", func() bool {
		logs, _ := filepath.Glob(m.logDir() + "/version-2/log.*")
		for _, name := range logs {
			if data, _ := os.ReadFile(name); bytes.Contains(data, []byte(marker)) {
				return true
			}
		}
		return false
	})
	data, logs := t.TempDir(), t.TempDir()
	must(t, errors.Join(os.CopyFS(data, os.DirFS(m.DataDir())), os.CopyFS(logs, os.DirFS(m.logDir()))))
	return data + "," + logs
}

// broker is a Kafka broker with two log directories.
type broker struct {
	*testenv.KafkaServer
	id  int
	dir string
}

func (b *broker) logDirs() []string { return []string{b.dir + "/disk1", b.dir + "/disk2"} }

// The brokers' own settings are those that lose records after a careless recovery: any replica may
// lead, and records older than a week are soon deleted.
const brokerSettings = `unclean.leader.election.enable=true log.retention.hours=168
log.retention.check.interval.ms=500 log.initial.task.delay.ms=500 log.cleaner.backoff.ms=200
authorizer.class.name=kafka.security.authorizer.AclAuthorizer allow.everyone.if.no.acl.found=true
offsets.topic.replication.factor=3 offsets.topic.num.partitions=3
transaction.state.log.replication.factor=3 transaction.state.log.min.isr=2 transaction.state.log.num.partitions=3
min.insync.replicas=2 auto.leader.rebalance.enable=false auto.create.topics.enable=false
replica.fetch.backoff.ms=100 zookeeper.session.timeout.ms=40000 log.index.size.max.bytes=4096`

// startBrokers starts brokers 1 to 3. The settings replace those of brokerSettings.
func startBrokers(t *testing.T, release, zk string, settings ...string) (all []*broker) {
	for id := 1; id <= 3; id++ {
		b := &broker{id: id, dir: t.TempDir()}
		all = append(all, b)
		t.Cleanup(func() {
			if b.KafkaServer == nil {
				return
			}
			if b.Kill(); t.Failed() {
				t.Logf("%s:\n%.1500s", b, b.Output())
			}
		})
	}
	together(t, all, func(b *broker) (err error) {
		own := []string{fmt.Sprint("broker.id=", b.id), "log.dirs=" + strings.Join(b.logDirs(), ",")}
		b.KafkaServer, err = testenv.StartKafka(testenv.FreePort(t), b.dir, zk, release, slices.Concat(own, strings.Fields(brokerSettings), settings)...)
		return err
	})
	t.Logf("real: 3 brokers of Apache Kafka %s", release)
	return all
}
