package cli

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/cli/inspectcmd"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// overtake runs a verb of zk, calls meanwhile while it asks, answers yes, and expects a refusal.
func (c *toolCluster) overtake(line string, meanwhile func()) {
	c.t.Helper()
	asking := &cobra.Command{Use: "asking"}
	asking.AddCommand(inspectcmd.ZKVerbs(func(context.Context) error { meanwhile(); return nil })...)
	if _, stderr, code := c.call("asking "+line, asking); code != 4 || !strings.Contains(stderr, "in the meantime") {
		c.t.Fatalf("%s: exit code %d, want 4:\n%s", line, code, stderr)
	}
}

func TestZKTriggersTheController(t *testing.T) {
	t.Parallel()
	const state = "zk get /brokers/topics/pay/partitions/0/state"
	t.Run("topic deletion", func(t *testing.T) {
		c := startToolCluster(t, "--zookeeper")
		c.fault("hang", 2)
		c.want("zk create /admin/delete_topics/pay", 0, "pay  created$")
		c.want("zk get -o json /admin/delete_topics/pay", 0, `"data": null`)
		c.fault("unhang", 2)
		c.settle("zk ls -o json /brokers/topics", `"children": \[\]`)
	})
	t.Run("preferred election", func(t *testing.T) {
		c := startToolCluster(t, "--zookeeper")
		c.want(`zk create /admin/reassign_partitions {"version":1,"partitions":[{"topic":"pay","partition":0,"replicas":[2,1]}]}`, 0, `move pay-0 to \[2,1\]`)
		c.settle("zk ls /admin", `\Adelete_topics\n\z`)
		c.want(state, 0, "^leader 1,")
		c.want(`zk create /admin/preferred_replica_election {"version":1,"partitions":[{"topic":"pay","partition":0}]}`, 0, "created$")
		c.settle("zk ls /admin", `\Adelete_topics\n\z`)
		c.want(state, 0, "^leader 2,")
	})
	t.Run("watch a reassignment", testZKWatch)
	t.Run("delete the controller", func(t *testing.T) {
		c := startToolCluster(t, "--zookeeper")
		holder := c.want("zk get -o json /controller", 0, "czxid")
		unchanged := func() {
			if now := c.want("zk get -o json /controller", 0, ""); now != holder {
				t.Fatalf("the controller changed from %s to %s", holder, now)
			}
		}
		c.want("zk delete /controller --if-version 1", 4, "the version is 0, not 1")
		unchanged()
		c.overtake("delete /controller", func() {
			c.want("zk delete /controller --if-version 0", 0, "deleted$")
			c.settle("zk get /controller_epoch", "^controller epoch 2$")
			holder = c.want("zk get -o json /controller", 0, "czxid")
		})
		unchanged()
	})
}

func testZKWatch(t *testing.T) {
	c := startToolCluster(t, "--zookeeper")
	c.want("zk watch /nowhere --for 1ms", 0, "/nowhere missing$")
	c.fault("pause", 3)
	ctx, interrupt := context.WithCancelCause(t.Context())
	defer interrupt(nil)
	r, w := io.Pipe()
	defer r.Close()
	go func() {
		w.CloseWithError(run(ctx, []string{"zk", "watch", "/brokers/topics/pay", "--for", "1m", "--zookeeper", c.ZooKeeper.Connect()}, w))
	}()
	lines := bufio.NewScanner(r)
	await := func(texts ...string) {
		for _, text := range texts {
			for !strings.Contains(lines.Text(), text) {
				if !lines.Scan() {
					t.Fatalf("the watch ended without %q: %v", text, lines.Err())
				}
			}
		}
	}
	await("pay exists")
	c.want(`zk create /admin/reassign_partitions {"version":1,"partitions":[{"topic":"pay","partition":0,"replicas":[2,3]}]}`, 0, "created$")
	await(`+     "0": [3]`, `+     "0": [1]`, "reassigning pay-0 (adding [3], removing [1])")
	c.fault("resume", 3)
	await(`+   "adding_replicas": {}`, `+   "removing_replicas": {}`)
	interrupt(cmdutil.Interruption{Signal: os.Interrupt})
	if _, err := io.Copy(io.Discard, r); err != nil {
		t.Errorf("after SIGINT: %v", err)
	}
}

func TestZKVerbs(t *testing.T) {
	t.Parallel()
	cluster := startToolCluster(t, "--zookeeper")
	row := func(name string, test func(*toolCluster)) {
		t.Run(name, func(t *testing.T) { test(&toolCluster{Cluster: cluster.Cluster, t: t, way: cluster.way}) })
	}
	row("secrets and JSON", func(c *toolCluster) {
		shown := c.want(`zk create /config/users/x {"version":1,"config":{"SCRAM-SHA-256":"hush"}}`, 0, "left out") +
			c.want("zk get /config/users/x", 0, "left out") + c.want("zk get -o yaml /config/users/x", 0, "left_out")
		if strings.Contains(shown, "hush") {
			c.t.Errorf("the secret was printed:\n%s", shown)
		}
		c.want("zk get --raw /config/users/x", 0, `\A{"version":1,"config":{"SCRAM-SHA-256":"hush"}}\z`)
		var got map[string]any
		err := json.Unmarshal([]byte(c.want("zk get -o json /brokers/ids/1", 0, `"czxid": "0x[1-9a-f]`)), &got)
		if p := "/brokers/ids/1"; err != nil || got["path"] != p || got["version"] != 1.0 || got["data"] != c.ZooKeeper.Data(p) ||
			got["owner"] != fmt.Sprintf("%#x", uint64(c.ZooKeeper.SessionOf(p))) {
			c.t.Errorf("got %v, %v", got, err)
		}
	})
	row("script", func(c *toolCluster) {
		c.stdin = "\ufeff# it's a comment\r\n\r\nls -o json /\r\nget /controller"
		c.want("zk", 0, `(?s)"brokers",.*^the controller is \d`)
		c.stdin = "create /a 'one two'\nget --raw /a\ncreate /a\ndelete /a\n"
		c.want("zk", 4, "^one twoline 3: /a: the node exists")
		c.stdin = "delete /a\nexit\nget /a\n"
		c.want("zk", 0, "deleted")
		for _, c.stdin = range []string{"get '/a", "gte /", "create /a -"} {
			c.want("zk", 2, "^line 1: ")
		}
	})
	row("another client writes first", func(c *toolCluster) {
		c.want("zk create /b first", 0, "")
		c.overtake("set /b mine", func() { c.want("zk delete /b", 0, ""); c.want("zk create /b again", 0, "") })
		c.overtake("set /b mine", func() { c.want("zk set /b theirs", 0, `^- again\n\+ theirs$`) })
		c.overtake("create /b/c", func() { c.want("zk create /b/c", 0, "") })
		c.overtake("delete -R /b", func() {
			c.want("zk create /b/c/ --sequential", 2, "")
			c.want("zk create /b/c/n --sequential", 0, "n0{10}  created")
		})
		c.want("zk set /b mine --dry-run", 0, "nothing was changed")
		c.want("zk get --raw /b", 0, `\Atheirs\z`)
	})
	row("missing znode", func(c *toolCluster) {
		c.want("zk get /nowhere", 1, "no such node; in / there are: admin, ")
		c.want("zk ls /brokers/ids/7/x /brokers/topics", 1, `(?s)^pay$.*in /brokers/ids there are: 1, 2, 3$`)
	})
	row("usage", func(c *toolCluster) {
		for _, line := range []string{"get", "get brokers", "get /a//b", "get /a/..", "get /\x1b", "get --raw / /", "set /a", "set /a b c", "set /a -",
			"delete /a /b", "delete -R /consumers/", "tree --depth 0", "watch / --for 0s", "ls --snapshot x"} {
			c.want("zk "+line, 2, ".")
		}
		c.want("zk acl /brokers", 0, "^world:anyone +read, write, create, delete, admin$")
	})
	row("undecodable payload", func(c *toolCluster) {
		const line = `zk set /brokers/topics/pay {"partitions":{"0":["1"]}}`
		c.want(line, 4, "wrong-type")
		c.want("zk get /brokers/topics/pay", 0, `"0": \[1,2\]`)
		c.want(line+" --force", 0, "pay  set$")
		c.want("zk get --raw /brokers/topics/pay", 0, `\A{"partitions":{"0":\["1"\]}}\z`)
	})
	row("delete a directory", func(c *toolCluster) {
		c.want("zk delete -R /brokers/topics", 4, "topics delete")
		c.want("zk delete -R /brokers/topics --force", 0, "and 6 nodes below it")
		c.want("zk ls /brokers/topics", 1, "no such node")
	})
}

func TestZKListsManyChildren(t *testing.T) {
	t.Parallel()
	t.Run("many children", func(t *testing.T) {
		tree, want := zkmeta.NewTree(), new(strings.Builder)
		for i := range 100_000 {
			name := fmt.Sprintf("topic-%06d", i)
			tree.Put(zkmeta.Znode{Path: zkpaths.TopicPath(name)})
			want.WriteString(name + "\n")
		}
		tap := treetest.NewTap(t, treetest.Serve(t, tree))
		if got := printedBy(t, "zk", "ls", "/brokers/topics", "--zookeeper", tap.Addr); got != want.String() {
			t.Errorf("got %d bytes, want %d", len(got), want.Len())
		}
		requests, n := tap.Take(), 0
		delete(requests, zkwire.OpCreateSession)
		delete(requests, zkwire.OpCloseSession)
		for _, count := range requests {
			n += count
		}
		if n > 2 {
			t.Errorf("requests by opcode: %v, want at most 2", requests)
		}
	})
}

func TestZKScriptNamesTheLimitOfALine(t *testing.T) {
	root := rootCommand()
	root.SetArgs([]string{"zk", "--zookeeper", treetest.Serve(t, treetest.Healthy().Tree)})
	root.SetIn(strings.NewReader("\nls /" + strings.Repeat("a", 4<<20)))
	err := root.ExecuteContext(t.Context())
	if cmdutil.ExitCode(err) != 2 || !strings.Contains(err.Error(), "line 2: longer than 4 MiB") {
		t.Error(err)
	}
}

func TestZKOnASnapshot(t *testing.T) {
	address := treetest.Serve(t, treetest.Below("/kafka", treetest.Healthy().Tree)) + "/kafka"
	file := filepath.Join(t.TempDir(), "g.jsonl")
	printedBy(t, "snapshot", "save", file, "--zookeeper", address)
	shell := func(script string, flags ...string) (string, int) {
		root, out := rootCommand(), new(strings.Builder)
		root.SetArgs(append([]string{"zk"}, flags...))
		root.SetIn(strings.NewReader(script))
		root.SetOut(out)
		err := root.ExecuteContext(t.Context())
		return out.String(), cmdutil.ExitCode(err)
	}
	for _, line := range []string{"ls /brokers/ids", "tree /brokers", "get /controller /brokers/topics/pay"} {
		live, _ := shell(line, "--zookeeper", address)
		saved, _ := shell(line, "--snapshot", file)
		if direct := printedBy(t, append(strings.Fields("zk "+line), "--snapshot", file)...); live != saved || live != direct {
			t.Errorf("%s:\nlive: %s\nshell: %s\ncommand: %s", line, live, saved, direct)
		}
	}
	t.Setenv("ZKC_ZOOKEEPER", address)
	for _, line := range []string{"delete /controller", "watch / --for 1ms", "acl /"} {
		if out, code := shell(line, "--snapshot", file); code != 2 {
			t.Errorf("%s: exit code %d, want 2\n%s", line, code, out)
		}
	}
}
