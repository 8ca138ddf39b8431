package cli

import (
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
)

// A high version takes several transactions, so another client can write between two of them.
func TestZKCreateStopsBelowItsVersion(t *testing.T) {
	const state = "/brokers/topics/pay/partitions/0/state"
	g := treetest.Healthy()
	was, _ := g.Get(state)
	g.Delete(state)
	address := treetest.Serve(t, g.Tree)
	tap := treetest.NewTap(t, address)
	var transactions atomic.Int32
	tap.Before(func(op int32) {
		if op == zkwire.OpMulti && transactions.Add(1) == 2 {
			if err := run(t.Context(), []string{"zk", "set", state, string(was.Data), "-y", "--zookeeper", address}, io.Discard); err != nil {
				t.Errorf("the other client: %v", err)
			}
		}
	})
	err := run(t.Context(), []string{"zk", "create", state, string(was.Data), "--at-version", "1500", "-y", "--zookeeper", tap.Addr}, io.Discard)
	if cmdutil.ExitCode(err) != 5 {
		t.Fatalf("exit code %d, want 5: %v", cmdutil.ExitCode(err), err)
	}
	for _, want := range []string{"created the node, but", "another client changed it", "delete it and try again"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%q lacks %q", err, want)
		}
	}
	if got := printedBy(t, "zk", "stat", state, "--zookeeper", address); !strings.HasPrefix(got, "version 1000,") {
		t.Errorf("the node has %s", got)
	}
}
