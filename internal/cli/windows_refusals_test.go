package cli

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/platform"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestWindowsRefusesDataFolders(t *testing.T) {
	zk := zktest.StartCluster(t, zktest.Brokers(1)).ZooKeeper.Connect()
	port := testenv.FreePort(t)
	inputs, empty := t.TempDir(), t.TempDir()
	for name, text := range map[string]string{
		"zoo.cfg":           "dataDir=data\nclientPortAddress=127.0.0.1\nclientPort=" + strconv.Itoa(port),
		"server.properties": "log.dirs=data\nlisteners=PLAINTEXT://127.0.0.1:0\nzookeeper.connect=" + zk,
	} {
		if err := os.WriteFile(filepath.Join(inputs, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	printedBy(t, "snapshot", "save", filepath.Join(inputs, "saved"), "--zookeeper", zk)
	t.Chdir(empty)
	t.Setenv("TMPDIR", empty)
	defer platform.PretendWindows()()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // ends a server that was not refused
	defer cancel()
	for line, what := range map[string]string{
		"dev --data-dir data":                         "--data-dir",
		"dev --data-dir data --secure":                "--data-dir",
		"dev --data-dir data --load IN/saved":         "--data-dir",
		"dev --data-dir data --zookeeper ZK":          "--data-dir",
		"dev --kraft-migration --kafka IN":            "KRaft controller",
		"dev --event-log events --event-log-max 1MB":  "--event-log-max",
		"zookeeper --listen 127.0.0.1:0 --data-dir d": "ZooKeeper's data folder",
		"zookeeper IN/zoo.cfg":                        "ZooKeeper's data folder",
		"broker --config IN/server.properties":        "log.dirs",
		"snapshot load IN/saved --data-dir data":      "snapshot load",
		"recover build IN/scan --data-dir d --save s": "--data-dir",
		"kraft rehearse --kafka IN --zookeeper ZK":    "KRaft controller",
	} {
		args := strings.Fields(line)
		for i := range args {
			args[i] = strings.NewReplacer("IN", inputs, "ZK", zk).Replace(args[i])
		}
		if err := run(ctx, args, io.Discard); cmdutil.ExitCode(err) != 4 || !strings.Contains(err.Error(), what+" is not supported on Windows") {
			t.Errorf("%s: exit code %d: %v", line, cmdutil.ExitCode(err), err)
		}
	}
	_, ofLog := commitlog.Open("log", commitlog.Options{})
	_, ofServer := zkserver.New(zkserver.Options{DataDir: "data"})
	_, ofBrokers := brokernode.NewBrokers(ctx, brokernode.BrokersOptions{Brokers: []brokernode.BrokerOptions{{LogDirs: []string{"data"}}}}, nil)
	for i, err := range []error{ofLog, ofServer, ofBrokers} {
		if !errors.Is(err, platform.ErrWindows) {
			t.Errorf("library call %d: %v", i, err)
		}
	}
	if left, err := os.ReadDir(empty); len(left) > 0 || err != nil {
		t.Errorf("created: %v, %v", left, err)
	}
	zktest.StartCluster(t, zktest.Brokers(1)) // memory is not refused
}
