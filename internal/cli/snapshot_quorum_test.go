package cli

import (
	"encoding/binary"
	"io"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
)

// readOnlyMember relays only the sessions that allow read-only mode, and hangs up on a sync.
func readOnlyMember(t *testing.T, target string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	relay := func(client net.Conn) {
		defer client.Close()
		frame, err := zkwire.ReadWholeFrame(client, nil, 4096)
		if err != nil {
			return
		}
		var hello zkwire.ConnectRequest
		if hello.Decode(zkwire.NewDecoder(frame[4:])); !hello.ReadOnly {
			return
		}
		server, err := net.Dial("tcp", target)
		if err != nil {
			return
		}
		defer server.Close()
		server.Write(frame)
		if frame, err = zkwire.ReadWholeFrame(server, nil, 4096); err != nil {
			return
		}
		frame[len(frame)-1] = 1 // readOnly
		client.Write(frame)
		go io.Copy(client, server)
		for {
			if frame, err = zkwire.ReadWholeFrame(client, nil, 1<<20); err != nil || int32(binary.BigEndian.Uint32(frame[8:])) == zkwire.OpSync {
				return
			}
			server.Write(frame)
		}
	}
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go relay(client)
		}
	}()
	return l.Addr().String()
}

func notesAndCode(t *testing.T, args ...string) (string, int) {
	var printed strings.Builder
	root := Root()
	root.SetArgs(args)
	root.SetOut(io.Discard)
	root.SetErr(&printed)
	err := root.ExecuteContext(t.Context())
	if err != nil {
		printed.WriteString(err.Error())
	}
	return printed.String(), cmdutil.ExitCode(err)
}

// checkWithoutQuorum takes a member in read-only mode and one with a quorum.
func checkWithoutQuorum(t *testing.T, alone, healthy string, topics int) {
	file := filepath.Join(t.TempDir(), "copy.jsonl")
	for _, servers := range []string{alone, strings.Repeat(alone+",", 9) + healthy} {
		printed, code := notesAndCode(t, "snapshot", "save", file, "--zookeeper", servers)
		if warned := strings.Contains(printed, alone+" has no quorum"); code != 0 || warned != (servers == alone) {
			t.Fatalf("%s: exit code %d\n%s", servers, code, printed)
		}
		tree, h, err := snapshot.Open(file)
		if err != nil {
			t.Fatal(err)
		}
		if _, saved := snapshot.Count(tree); saved != topics || h.Zxid[0] == 0 {
			t.Errorf("%s: saved %d topics at %v", servers, saved, h.Zxid)
		}
	}
	for _, args := range [][]string{{"zk", "create", "/x"}, {"topics", "delete", "--topic", "pay"}, {"snapshot", "diff", file}} {
		if printed, code := notesAndCode(t, append(args, "--zookeeper", alone, "--timeout", "300ms")...); code != 3 {
			t.Errorf("%v: exit code %d\n%s", args, code, printed)
		}
	}
}

func TestSnapshotWithoutQuorum(t *testing.T) {
	t.Parallel()
	healthy := treetest.Serve(t, treetest.Healthy().Tree)
	checkWithoutQuorum(t, readOnlyMember(t, healthy), healthy, 2)
}

func TestApacheSnapshotWithoutQuorum(t *testing.T) {
	e := testenv.Ensemble(t, testenv.WithProperty("readonlymode.enabled", "true"), testenv.WithKey("localSessionsEnabled", "true"), testenv.WithKey("localSessionsUpgradingEnabled", "true"))
	e.Leader()
	testenv.Eventually(t, "all members have joined", func() bool { return !strings.Contains(e.Mode(0)+e.Mode(1)+e.Mode(2), "read-only") })
	for _, path := range []string{"/brokers", "/brokers/ids", "/brokers/topics"} {
		printedBy(t, "zk", "create", path, "--zookeeper", e.Addrs()[0])
	}
	printedBy(t, "zk", "create", "/brokers/topics/pay", `{"partitions":{"0":[1]}}`, "--zookeeper", e.Addrs()[0])
	e.Isolate(0)
	testenv.Eventually(t, "the member serves in read-only mode", func() bool { return e.Mode(0) == "read-only" })
	checkWithoutQuorum(t, e.Addrs()[0], e.Addrs()[e.Leader(0)], 1)
}

func TestApacheReadOnlyModeWithoutLocalSessions(t *testing.T) {
	e := testenv.Ensemble(t, testenv.WithProperty("readonlymode.enabled", "true"))
	e.Isolate(0)
	testenv.Eventually(t, "the member serves in read-only mode", func() bool { return e.Mode(0) == "read-only" })
	if printed, code := notesAndCode(t, "snapshot", "save", "-", "--zookeeper", e.Addrs()[0]); code == 0 || !strings.Contains(printed, "localSessionsEnabled") {
		t.Errorf("exit code %d\n%s", code, printed)
	}
}
