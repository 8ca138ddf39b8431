package cli

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func outputAndError(t *testing.T, line string, more ...string) (string, error) {
	var out strings.Builder
	err := run(t.Context(), append(strings.Fields(line), more...), &out)
	return out.String(), err
}

func TestSnapshotReadsLikeTheLiveTree(t *testing.T) {
	b := treetest.Healthy()
	b.Broker(14, "\x1b[2J")
	b.State("pay", 0, 12, 12)
	b.Set("/admin/delete_topics/log", nil)
	b.Set("/brokers/topics/bad", []byte("{"))
	b.Set("/config/topics/pay", zkpaths.EncodeConfig(map[string]string{clusteradmin.MinISRKey: "2", "a": "\x1b[2J"}))
	addr, file := treetest.Serve(t, b.Tree), filepath.Join(t.TempDir(), "cluster.jsonl")
	if err := snapshot.Save(t.Context(), file, b.Tree, snapshot.Header{}); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		line, has string
		code      int
	}{
		{"status", "1: pay-0", 1},
		{"status -o json", "/brokers/topics/bad: is not JSON", 1},
		{"status --health --broker 12", "", 0},
		{"status --health --broker 19", "", 1},
		{"topics list", "log - marked for deletion", 0},
		{"topics describe --topic pay", "min.insync.replicas=2", 0},
		{"topics describe pay --under-min-isr-partitions -o json", `"pay"`, 0},
	} {
		live, liveErr := outputAndError(t, tc.line, "--zookeeper", addr)
		saved, savedErr := outputAndError(t, tc.line, "--snapshot", file)
		if live != saved || !strings.Contains(live, tc.has) || strings.Contains(live, "\x1b") || cmdutil.ExitCode(liveErr) != tc.code || cmdutil.ExitCode(savedErr) != tc.code {
			t.Errorf("%s: live %v\n%s\nsnapshot %v\n%s", tc.line, liveErr, live, savedErr, saved)
		}
	}
	for flag, want := range map[string]string{"--zookeeper=" + addr: "not both", "--bootstrap-server=" + addr: "not both",
		"--watch": "live cluster", "--snapshot=": "name of a file", "--snapshot=" + file + "x": file + "x"} {
		if out, err := outputAndError(t, "status --snapshot", file, flag); cmdutil.ExitCode(err) != 2 || out != "" || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v\n%s", flag, err, out)
		}
	}
}

func TestStatusReportsOnlyWhatItShows(t *testing.T) {
	b := treetest.Healthy()
	b.Set(zkpaths.Feature, []byte("{"))
	for _, path := range []string{zkpaths.ConfigUsers, zkpaths.ConfigBrokers, "/config/topics/pay"} {
		b.Put(zkmeta.Znode{Path: path, Code: zkpaths.NoAuth})
	}
	if out, err := outputAndError(t, "status --zookeeper", treetest.Serve(t, b.Tree)); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	b.Put(zkmeta.Znode{Path: zkpaths.BrokerTopics, Code: zkpaths.NoAuth})
	addr := treetest.Serve(t, b.Tree)
	out, err := outputAndError(t, "status -o json --zookeeper", addr)
	var s clusteradmin.Status
	if json.Unmarshal([]byte(out), &s) != nil || cmdutil.ExitCode(err) != 1 || len(s.Brokers) != 3 || !slices.Equal(s.Problems, []string{"/brokers/topics: no-auth"}) {
		t.Errorf("%v\n%s", err, out)
	}
	if out, err := outputAndError(t, "topics describe --zookeeper", addr); cmdutil.ExitCode(err) != 1 {
		t.Errorf("hidden topics are described as none: %v\n%s", err, out)
	}
}
