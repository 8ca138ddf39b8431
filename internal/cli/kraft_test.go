package cli

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// Whatever writes znodes refuses to while a KRaft controller has the role, and
// the tree stays as it was.
func TestNoZnodeIsWrittenDuringAMigration(t *testing.T) {
	server, err := zkserver.New(zkserver.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = server.Serve(ln) }()
	seedMigrating(t, server)

	plan := filepath.Join(t.TempDir(), "plan.json")
	if err := os.WriteFile(plan, []byte(`{"version":1,"partitions":[{"topic":"pay","partition":0,"replicas":[1]}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	before := treeOf(server)
	for _, words := range []string{
		"topics create --topic new --partitions 1 --replication-factor 1",
		"topics alter --topic log --partitions 2",
		"topics alter --topic pay --config retention.ms=5",
		"topics delete --topic pay",
		"reassign execute --additional --reassignment-json-file " + plan,
		"reassign execute --additional --throttle 5 --reassignment-json-file " + plan,
		"topics delete --topic pay --dry-run",
		"reassign cancel --all",
		"elect preferred --all-topic-partitions",
	} {
		var out strings.Builder
		err := run(context.Background(), append(strings.Fields(words), "--zookeeper", ln.Addr().String()), &out)
		if cmdutil.ExitCode(err) != 4 || !strings.Contains(err.Error(), "a KRaft controller (3000) is in charge") || !strings.Contains(err.Error(), "--bootstrap-server") {
			t.Errorf("%s: exit code %d, %v", words, cmdutil.ExitCode(err), err)
		}
		if out.Len() > 0 {
			t.Errorf("%s: it prints %q", words, out.String())
		}
	}
	if after := treeOf(server); after != before {
		t.Errorf("the tree was\n%s\nand is\n%s", before, after)
	}
}

// seedMigrating creates the tree of a cluster in dual write, with a move in progress.
func seedMigrating(t *testing.T, server *zkserver.Server) {
	t.Helper()
	s, err := zkstore.Dial(t.Context(), zkstore.Options{Servers: []string{"zookeeper:2181"}, Dialer: server.Dial}, func(zkpaths.Notice) {})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close(context.Background())
	pay := zkpaths.Topic{ID: kafka.TopicID{1}, Partitions: []zkpaths.PartitionAssignment{
		{ReplicaAssignment: kafka.ReplicaAssignment{Replicas: []kafka.BrokerID{1, 2}, Adding: []kafka.BrokerID{2}}}}}
	var writes []zkpaths.Write
	for _, path := range zkpaths.PersistentPaths(kafka.V3_9IV0) {
		writes = append(writes, zkpaths.Write{Op: zkpaths.Create, Path: path})
	}
	writes = append(writes, zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.ControllerEpoch, Data: zkpaths.EncodeEpoch(6)},
		zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.Controller, Data: zkpaths.EncodeController(zkpaths.ControllerNode{Broker: 3000, KRaftEpoch: 1})},
		zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.BrokerPath(1), Data: zkpaths.EncodeBroker(zkpaths.Registration{Broker: kafka.Broker{ID: 1,
			Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Protocol: kafka.Plaintext, Host: "127.0.0.1", Port: 1}}}})})
	still := zkpaths.Topic{ID: kafka.TopicID{2}, Partitions: []zkpaths.PartitionAssignment{{ReplicaAssignment: kafka.ReplicaAssignment{Replicas: []kafka.BrokerID{1}}}}}
	writes = append(writes, append(zkpaths.CreateTopic("pay", pay, nil, false), zkpaths.CreateTopic("log", still, nil, false)...)...)
	out, err := s.Write(t.Context(), zkpaths.Unfenced, writes)
	if err != nil {
		t.Fatal(err)
	}
	for i, o := range out {
		if !o.OK() && o.Code != zkpaths.NodeExists {
			t.Fatal(o.Error(writes[i].Path))
		}
	}
}

// treeOf prints all znodes.
func treeOf(server *zkserver.Server) string {
	var b strings.Builder
	server.Look(func(tree *zkserver.Tree) {
		tree.Walk(func(n zkserver.Saved) { b.WriteString(n.Path + " " + string(n.Data) + "\n") })
	})
	return b.String()
}
