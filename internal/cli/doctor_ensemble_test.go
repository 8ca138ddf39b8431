package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

func TestServersThatAreNoEnsemble(t *testing.T) {
	c := startToolCluster(t, "--bootstrap-server")
	other := treetest.New()
	other.Set(zkpaths.ClusterID, zkpaths.EncodeClusterID("other"))
	ours, foreign, empty := c.ZooKeeper.Connect(), treetest.Serve(t, other.Tree), treetest.Serve(t, zkmeta.NewTree())
	const differ, once = "findings; zookeeper-servers-differ servers", "--confirm=1ms"
	// The client picks a server at random, so the one that is listed often is mostly reached.
	mostly := func(often, rarely string) string { return strings.Repeat(often+",", 30) + rarely }
	for _, servers := range []string{mostly(ours, foreign), mostly(foreign, ours), mostly(empty, ours)} {
		wantDiagnosis(t, differ, servers, patience, once, "--probe")
		wantDiagnosis(t, differ, servers, patience, once, "--bootstrap-server", c.BootstrapServers())
	}
	if out, err := outputAndError(t, "rehearse failover --probe", "--zookeeper", mostly(ours, foreign), patience); err == nil || !strings.Contains(out, "not safe: ZooKeeper's servers do not form one ensemble") {
		t.Errorf("rehearse: %v\n%s", err, out)
	}
}

// The stale server has the same controller, brokers and topics as the sound one, and the client reaches either.
func TestServerThatMissedAReassignment(t *testing.T) {
	c := startToolCluster(t, "--zookeeper")
	sound := c.ZooKeeper.Connect()
	session, err := zkstore.DialReader(t.Context(), zkstore.Options{Servers: []string{sound}}, func(zkpaths.Notice) {})
	if err != nil {
		t.Fatal(err)
	}
	defer session.Close(t.Context())
	before, err := zkmeta.Copy(t.Context(), session, zkmeta.KafkaRoots())
	if err != nil {
		t.Fatal(err)
	}
	stale := treetest.Serve(t, before)
	c.want(`zk create -y /admin/reassign_partitions {"version":1,"partitions":[{"topic":"pay","partition":0,"replicas":[3]}]}`, 0, "")
	c.settle("topics describe", `pay +0 +3 +\d+ +3 +3\b`)

	// A command that reaches the sound server has no reason to compare, so it is repeated.
	servers := strings.Repeat(stale+",", 30) + sound
	testenv.Eventually(t, "doctor reaches the stale server", func() bool {
		r := doctorReport(t, "--zookeeper", servers, patience, "--confirm=1ms", "--probe")
		if r.Exit == report.OK {
			return false
		}
		if f := r.Findings[0]; len(r.Findings) > 1 || f.Name != "zookeeper-servers-differ" || !strings.Contains(f.Says, "/brokers/topics/pay/partitions/0/state: written at") {
			t.Fatalf("got %+v", r.Findings)
		}
		return true
	})
	testenv.Eventually(t, "rehearse reaches the stale server", func() bool {
		out, _ := outputAndError(t, "rehearse wipe 3 --probe", "--zookeeper", servers, patience)
		if strings.Contains(out, "would-erase-records") {
			return false
		}
		if !strings.Contains(out, "not safe: ZooKeeper's servers do not form one ensemble") {
			t.Fatal(out)
		}
		return true
	})
}

// Each server has a healthy cluster, so only the comparison can keep wait from succeeding.
func TestWaitSeesServersThatAreNoEnsemble(t *testing.T) {
	servers := startToolCluster(t, "--zookeeper").ZooKeeper.Connect() + "," + startToolCluster(t, "--zookeeper").ZooKeeper.Connect()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var notes awaitedLog
	root := rootCommand()
	root.SetArgs([]string{"wait", "--zookeeper", servers})
	root.SetOut(io.Discard)
	root.SetErr(&notes)
	ended := make(chan error, 1)
	go func() { ended <- root.ExecuteContext(ctx) }()
	testenv.Eventually(t, "wait ends or names the servers", func() bool { return len(ended) > 0 || strings.Contains(notes.String(), "do not form one ensemble") })
	cancel()
	if err := <-ended; err == nil {
		t.Errorf("it succeeded:\n%s", notes.String())
	}
}

func TestApacheEnsembleRaisesNoAlarm(t *testing.T) {
	e := testenv.Ensemble(t)
	e.AwaitAll()
	leader := e.Leader()
	session, _, err := zk.Connect([]string{e.Addrs()[leader]}, 30*time.Second, zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	defer session.Close()
	for _, path := range []string{"/kafka", "/kafka/brokers", "/kafka/brokers/ids", "/kafka/brokers/topics", "/kafka/controller_epoch"} {
		if _, err := session.Create(path, []byte("1"), 0, zk.WorldACL(zk.PermAll)); err != nil {
			t.Fatal(err)
		}
	}
	ctx, stop := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	defer writing.Wait()
	defer stop()
	writing.Go(func() { // so that the servers are often read at different zxids
		for ctx.Err() == nil {
			_, _ = session.Set("/kafka/controller_epoch", []byte("1"), -1)
		}
	})
	aboutServers := func() (all []string) {
		for _, f := range doctorReport(t, "--zookeeper", e.Connect()+"/kafka", "--probe", "--confirm=0", patience).Findings {
			if strings.HasPrefix(f.Name, "zookeeper-server") {
				all = append(all, f.Name+" "+f.About)
			}
		}
		return all
	}
	for range 30 {
		if found := aboutServers(); found != nil {
			t.Fatal(found)
		}
	}
	follower := (leader + 1) % 3
	e.Isolate(follower)
	testenv.Eventually(t, "the follower stops serving", func() bool { return e.Mode(follower) != "follower" })
	if found := aboutServers(); !slices.Equal(found, []string{"zookeeper-server-down " + e.Addrs()[follower]}) {
		t.Error(found)
	}
}

func TestServerThatDoesNotServe(t *testing.T) {
	c := startToolCluster(t, "--bootstrap-server")
	port := testenv.FreePort(t)
	ours, dead := c.ZooKeeper.Connect(), fmt.Sprint("127.0.0.1:", port)
	flags := []string{patience, "--confirm=1ms", "--probe", "--ignore=broker-without-replicas"}
	wantDiagnosis(t, "ok", ours+","+treetest.NewTap(t, ours).Addr, flags...)
	for _, server := range []string{dead, readOnlyMember(t, ours)} {
		wantDiagnosis(t, "ok; zookeeper-server-down "+server, ours+","+server, flags...)
	}
}
