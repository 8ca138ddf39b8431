package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

func TestToolsCreateNoChroot(t *testing.T) {
	z := newRivalZooKeeper(t)
	for _, words := range []string{"status", "topics list", "topics describe", "reassign list", "topics create --topic t --replica-assignment 1"} {
		err := run(t.Context(), append(strings.Fields(words), "--zookeeper", z.Addr().String()+"/kafak"), io.Discard)
		if cmdutil.ExitCode(err) != 1 || !strings.Contains(err.Error(), "there is no /kafak in this ZooKeeper") {
			t.Errorf("%s: exit code %d, %v", words, cmdutil.ExitCode(err), err)
		}
		if z.get("/kafak").Code != zkpaths.NoNode {
			t.Fatalf("%s has created the chroot", words)
		}
	}
}

func TestTimeoutKeepsTheCause(t *testing.T) {
	port := testenv.FreePort(t)
	err := run(t.Context(), strings.Fields(fmt.Sprint("topics list --timeout 2s --zookeeper 127.0.0.1:", port)), io.Discard)
	if cmdutil.ExitCode(err) != 3 || !strings.Contains(err.Error(), "--timeout") || strings.Count(err.Error(), "refused") != 1 || strings.Contains(err.Error(), "deadline") {
		t.Errorf("exit code %d, %v", cmdutil.ExitCode(err), err)
	}
}

func TestAnotherZooKeeperIdentityIsRefused(t *testing.T) {
	z := newRivalZooKeeper(t)
	owner := z.session(zkstore.Options{SecureACL: true, Auth: []zkstore.Auth{{Scheme: "digest", Data: []byte("kafka:a")}}})
	if _, err := owner.Write(t.Context(), zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.Create, Path: "/brokers"}, {Op: zkpaths.Create, Path: zkpaths.BrokerIDs}}); err != nil {
		t.Fatal(err)
	}
	before := treeOf(z.server)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, words := range []string{"run --broker-id 9", "broker --ids 1"} {
		if err := z.command(ctx, words); cmdutil.ExitCode(err) != 4 || !strings.Contains(err.Error(), "belongs to digest:kafka, but this process is not authenticated") {
			t.Errorf("%s: exit code %d, %v", words, cmdutil.ExitCode(err), err)
		}
	}
	if after := treeOf(z.server); after != before {
		t.Errorf("the tree was\n%s\nand is\n%s", before, after)
	}
}
