package kafka

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	zkclient "github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
)

func healthySnapshot(t *testing.T) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "g.jsonl")
	if err := snapshot.Save(t.Context(), name, treetest.Healthy().Tree, snapshot.Header{}); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestSnapshotAndApacheFolders(t *testing.T) {
	t.Parallel()
	server, saved := testenv.ZooKeeper(t, testenv.On(testenv.Apache), testenv.WithJars("3.9.1"), testenv.WithKey("preAllocSize", "64")), healthySnapshot(t)
	server.Kill()
	if err := os.RemoveAll(server.DataDir()); err != nil {
		t.Fatal(err)
	}
	program.Must(t, "snapshot", "load", saved, "--data-dir", server.DataDir())
	if err := server.Restart(); err != nil {
		t.Fatal(err)
	}
	t.Run("Apache serves all but the ephemeral znodes", func(t *testing.T) {
		got, _ := program.Run(t, "snapshot", "diff", saved, "--all", "--zookeeper", server.Addr())
		if got != "controller  gone\nbroker 11  gone\nbroker 12  gone\nbroker 13  gone\n" || !strings.HasPrefix(server.Version, "3.8") {
			t.Errorf("ZooKeeper %s serves these differences:\n%s", server.Version, got)
		}
	})
	t.Run("the folder has the findings of the live server", func(t *testing.T) {
		conn := dialZooKeeper(t, server.Addr())
		for _, path := range []string{"/brokers/ids/11", "/brokers/ids/12", "/controller"} {
			z, _ := treetest.Healthy().Get(path)
			if _, err := conn.Create(path, z.Data, zkclient.FlagEphemeral, zkclient.WorldACL(zkclient.PermAll)); err != nil {
				t.Fatal(err)
			}
		}
		live := doctorFindings(t, "--zookeeper", server.Addr())
		server.Kill()
		before := listFiles(t, server.DataDir())
		if dead := doctorFindings(t, "--snapshot", server.DataDir()); dead != live || !strings.Contains(live, "broker 13") {
			t.Errorf("live: %s\nfrom the folder: %s", live, dead)
		}
		if after := listFiles(t, server.DataDir()); after != before {
			t.Errorf("the folder was\n%s\nand is\n%s", before, after)
		}
	})
}

func doctorFindings(t *testing.T, source ...string) string {
	t.Helper()
	var r struct {
		Findings []struct {
			Finding, Severity string
			All               []string
		}
	}
	out := program.Must(t, append([]string{"doctor", "--probe=false", "--fail-on", "never", "-o", "json"}, source...)...)
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(r.Findings)
}

// listFiles returns the name, time and checksum of everything in dir.
func listFiles(t *testing.T, dir string) string {
	t.Helper()
	var list strings.Builder
	err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		var data []byte
		if err == nil && !info.IsDir() {
			data, err = os.ReadFile(path)
		}
		if err == nil {
			fmt.Fprintln(&list, path, info.ModTime(), crc32.ChecksumIEEE(data))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return list.String()
}

func TestDevLoad(t *testing.T) {
	t.Parallel()
	dev := program.Start(t, "dev", "dev", "--load", healthySnapshot(t))
	var addresses []string
	testenv.Eventually(t, "dev is ready", func() bool {
		addresses = regexp.MustCompile(`(?s)ZooKeeper +(\S+)\nBrokers +(\S+).*Ready in`).FindStringSubmatch(dev.Output())
		return addresses != nil
	})
	expect := func(text string, patterns ...string) {
		for _, p := range patterns {
			if !regexp.MustCompile(p).MatchString(text) {
				t.Errorf("no %s in\n%s", p, text)
			}
		}
	}
	expect(program.Must(t, "snapshot", "save", "-", "--zookeeper", addresses[1]), `"/controller_epoch".*"text":"6"`,
		`ids/11".*//127.0.0.1:.*"rack":"a"`, `ids/12".*//127.0.0.1:.*"rack":"b"`, `ids/13".*//127.0.0.1:.*"rack":"c"`)
	expect(startTools(t, addresses[2]).on(t).run("", topicTool, "--describe"), `pay\s+Partition: 0\s+Leader: 11`,
		`pay\s+Partition: 1\s+Leader: 12`, `log\s+Partition: 0\s+Leader: 11`, `log\s+Partition: 1\s+Leader: 13`)
}
