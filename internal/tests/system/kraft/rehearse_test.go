package kraft

import (
	"bytes"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftprocess"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zktest"
)

var rehearsalSteps = strings.Fields("check copy start register migrate compare change failover back")

// watchedPort listens on loopback, and fails the test if anybody connects.
func watchedPort(t *testing.T) int32 {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var reached atomic.Bool
	go func() {
		if conn, err := ln.Accept(); err == nil {
			reached.Store(true)
			conn.Close()
		}
	}()
	t.Cleanup(func() {
		if ln.Close(); reached.Load() {
			t.Error("a connection reached an address of the original cluster")
		}
	})
	return int32(ln.Addr().(*net.TCPAddr).Port)
}

func TestRehearseBaseTree(t *testing.T) {
	tree := krafttest.Base()
	var addresses []string
	for id := range kafka.BrokerID(3) {
		port := watchedPort(t)
		addresses = append(addresses, fmt.Sprint("127.0.0.1:", port))
		krafttest.Listen(tree, id+1, port)
	}
	live, zk := treetest.Server(t, tree.Tree)
	look := func() (zxid int64, sessions int) {
		live.Look(func(tree *zkserver.Tree) { zxid, sessions = tree.Zxid(), len(tree.Sessions()) })
		return zxid, sessions
	}
	zxid, sessions := look()
	r := newRehearsal(t, "--zookeeper", zk, "--keep").start().after("check")
	if _, now := look(); now != sessions {
		t.Error("the session on the live tree is still open")
	}
	r.finish(0)

	t.Run("M-060", func(t *testing.T) {
		r.t = t
		r.says("2 topics, 4 partitions, 3 brokers", "8 records copied", "8 changes", "DUAL_WRITE again", "at epoch 8; 4 of 4 partitions led; equal")
		if !regexp.MustCompile(`(?s)` + strings.Join(rehearsalSteps, ` .*\n`) + ` .*\nit would migrate [^\n]*\n$`).MatchString(r.text) {
			t.Error("a step or the verdict is missing")
		}
		if now, _ := look(); now != zxid+2 {
			t.Errorf("the live zxid went from %d to %d; want only the opening and closing of a session", zxid, now)
		}
	})
	t.Run("M-061", func(t *testing.T) {
		r.t = t
		r.hides(append(addresses, zk)...)
	})
}

func TestRehearseAsksTheBrokersWithoutFiles(t *testing.T) {
	t.Run("an old protocol version", func(t *testing.T) {
		c := zktest.StartCluster(t, zktest.Release("3.3"), zktest.Brokers(1))
		newBareRehearsal(t, "--zookeeper", c.ZooKeeper.Connect(), "--until", "copy").start().finish(1).says("3.3", "not ready: ")
	})
	t.Run("a healthy cluster", func(t *testing.T) {
		c := zktest.StartCluster(t, zktest.Release("3.9"), zktest.Brokers(1))
		newBareRehearsal(t, "--zookeeper", c.ZooKeeper.Connect(), "--until", "copy").start().finish(0).says("it would migrate")
	})
	t.Run("no broker answers", func(t *testing.T) {
		tree := krafttest.Base()
		for id := range kafka.BrokerID(3) {
			krafttest.Listen(tree, id+1, int32(testenv.FreePort(t)))
		}
		newBareRehearsal(t, "--zookeeper", treetest.Serve(t, tree.Tree), "--until", "copy").start().finish(5).says("no verdict", "--server-properties")
	})
}

// hides checks that the kept folder is private and has none of the texts, and no address but loopback.
func (r *rehearsalRig) hides(texts ...string) {
	r.t.Helper()
	if info, err := os.Stat(r.kept); err != nil || info.Mode().Perm() != 0o700 {
		r.t.Errorf("the kept folder: %v, %v", info, err)
	}
	files := r.files()
	if len(files["controller.properties"]) == 0 || len(files["controller.log"]) == 0 {
		r.t.Fatalf("the kept folder has only %v", slices.Collect(maps.Keys(files)))
	}
	for name, data := range files {
		for _, text := range texts {
			if bytes.Contains(data, []byte(text)) {
				r.t.Errorf("%s has %q", name, text)
			}
		}
		for _, address := range regexp.MustCompile(`\b\d+\.\d+\.\d+\.\d+\b`).FindAll(bytes.TrimRight(data, "\x00"), -1) {
			if !bytes.HasPrefix(address, []byte("127.0.0.")) {
				r.t.Errorf("%s has the address %s", name, address)
			}
		}
	}
}

// TestRehearseSecuredCluster has addresses and secrets wherever Kafka keeps them.
func TestRehearseSecuredCluster(t *testing.T) {
	krafttest.Full(t)
	tree, port := krafttest.Named("delegation-token-key").Tree(), watchedPort(t)
	address := fmt.Sprint("127.0.0.1:", port)
	for id := range kafka.BrokerID(3) {
		tree.Set(zkpaths.BrokerPath(id+1), zkpaths.EncodeBroker(zkpaths.Registration{Timestamp: treetest.Mtime, Broker: kafka.Broker{
			Endpoints: []kafka.Endpoint{{Listener: "INTERNAL", Protocol: kafka.SSL, Host: "127.0.0.1", Port: watchedPort(t)}}}}))
	}
	tree.Set(zkpaths.BrokerPath(3), []byte(`{"version":5,"endpoints":["INTERNAL://`+address))
	tree.Set(zkpaths.BrokerConfigPath(1), zkpaths.EncodeConfig(map[string]string{
		krafttest.PasswordKey: krafttest.EncodedPassword(), "advertised.listeners": "INTERNAL://" + address}))
	tree.Set(zkpaths.ConfigBrokers+"/<default>", zkpaths.EncodeConfig(map[string]string{"metric.reporters": "example.Reporter",
		"reporter.url": "http://" + address, "max.connections.per.ip.overrides": "127.9.9.9:5", "max.connections.per.ip": "1", "min.insync.replicas": "2"}))
	krafttest.Config(tree, zkpaths.ConfigIPs+"/127.9.9.9", "connection_creation_rate", "1")
	krafttest.Config(tree, zkpaths.ConfigUsers+"/bob", "SCRAM-SHA-256", "salt=c2FsdC1vZi1ib2I=,stored_key=c3RvcmVkLW9mLWJvYg==,server_key=c2VydmVyLW9mLWJvYg==,iterations=4096")
	krafttest.Config(tree, zkpaths.ConfigUsers+"/bob/clients/<default>", "request_percentage", "12.5")
	tree.Set(zkpaths.ProducerIDBlock, zkpaths.EncodeProducerBlock(zkpaths.ProducerBlock{Broker: 1, Start: 1000, End: 1999}))
	for _, dir := range []string{zkpaths.ACLs, zkpaths.ExtendedACLs + "/prefixed"} {
		tree.Set(dir+"/Topic/pay", zkpaths.EncodeACLs([]zkpaths.ACLEntry{{Principal: "User:bob", PermissionType: "Allow", Operation: "Read", Host: "127.9.9.9"}}))
	}
	zk := treetest.Serve(t, treetest.Below("/kafka", tree.Tree))
	file := plannedController(t, zk, map[string]string{"zookeeper.connect": zk + "/kafka", "password.encoder.secret": krafttest.EncoderSecret,
		"delegation.token.secret.key": "key-of-the-tokens", "inter.broker.listener.name": "INTERNAL", "listener.security.protocol.map": "INTERNAL:SSL,CONTROLLER:SSL",
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS", "ssl.keystore.location": "controller.p12"})
	r := newRehearsal(t, "--zookeeper", zk+"/kafka", "--controller-properties", file, "--ignore", "*@/brokers/ids/3", "-ojson", "--keep").start().finish(0)

	t.Run("M-061", func(t *testing.T) {
		r.t = t
		r.hides(address, zk, "example.Reporter")
	})
	t.Run("M-064", func(t *testing.T) {
		r.t = t
		encrypted, _, _ := strings.Cut(krafttest.EncodedPassword(), ",")
		r.hides(encrypted, krafttest.Password, krafttest.EncoderSecret, "key-of-the-tokens", "dG9rZW4tb2YtYWxpY2UtMQ",
			"c2FsdC1vZi1ib2I", "c3RvcmVkLW9mLWJvYg", "c2VydmVyLW9mLWJvYg", "-of-bob")
	})
	t.Run("M-060", func(t *testing.T) {
		want := map[string]int{"TOPIC_RECORD": 2, "PARTITION_RECORD": 4, "CONFIG_RECORD": 8, "CLIENT_QUOTA_RECORD": 3, "PRODUCER_IDS_RECORD": 1,
			"USER_SCRAM_CREDENTIAL_RECORD": 1, "ACCESS_CONTROL_ENTRY_RECORD": 2, "DELEGATION_TOKEN_RECORD": 1}
		if !maps.Equal(r.Records, want) {
			t.Errorf("records: %v, want %v", r.Records, want)
		}
		if r.Header.Report != "kraft-rehearsal" || r.Schema != 1 || r.Exit != report.OK || !r.Complete || !*r.Accepted || r.Kafka != "3.9.1" ||
			r.Source.Chroot != "/kafka" || len(r.Steps) != 9 || r.States[len(r.States)-1].State != kraftprocess.DualWrite || r.ZKWrites["UpdateClientQuota"] == 0 ||
			len(r.Differences) != 0 || r.Requests[3]["LeaderAndIsr"].Bytes == 0 || r.HeapPeak == 0 || r.Log != filepath.Join(r.kept, "controller.log") {
			t.Errorf("report: %s", &r.stdout)
		}
	})
}

// TestRehearseSnapshot has a broker that is down, an offline partition and work in progress.
func TestRehearseSnapshot(t *testing.T) {
	krafttest.Full(t)
	tree := krafttest.Base()
	for _, name := range []string{"password-no-secret", "request-left-over", "reassignment-running"} {
		krafttest.Named(name).Change(tree)
	}
	krafttest.Topic(tree, "solo", treetest.IDs{9})
	tree.State("solo", 0, kafka.NoLeader, 9)
	file := filepath.Join(t.TempDir(), "cluster.jsonl")
	if err := snapshot.Save(t.Context(), file, tree.Tree, snapshot.Header{}); err != nil {
		t.Fatal(err)
	}
	newRehearsal(t, "--snapshot", file).start().finish(1).says("replica-on-missing-broker", "--anyway shows")
	newRehearsal(t, "--snapshot", file, "--as-if-registered", "--metadata-version", "3.7", "--ignore", "request-ignored").
		start().finish(0).says("4 brokers", "started before the migration: broker 9",
		"this snapshot does not have them", "5 of 5 partitions led", "except for pending reassignments and elections", "it would migrate")
}

// BenchmarkRehearse reports the seconds from the start of the JVM to DUAL_WRITE,
// and the most heap in use after a collection. Run it with -benchtime 1x.
func BenchmarkRehearse(b *testing.B) {
	for _, partitions := range []int{20_000, 100_000} {
		b.Run(fmt.Sprint("M-065_", partitions), func(b *testing.B) {
			zk := treetest.Serve(b, krafttest.Large(20, partitions).Tree)
			for b.Loop() {
				r := newRehearsal(b, "--zookeeper", zk, "--timeout", "30m", "-ojson").start().finish(0)
				took := r.States[len(r.States)-1].Seconds
				b.ReportMetric(took, "s-to-dual-write")
				b.ReportMetric(float64(r.HeapPeak>>20), "MiB-heap-peak")
				b.ReportMetric(float64(r.Heap>>20), "MiB-heap-limit")
				if partitions == 20_000 && (took > 60 || r.Heap > 512<<20) {
					b.Errorf("DUAL_WRITE after %.0f s with %d MiB; the bounds are 60 s and 512 MiB", took, r.Heap>>20)
				}
				if slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return f.Name == "slow-write" }) {
					b.Error("a change took more than 5 s to reach ZooKeeper")
				}
			}
		})
	}
}
