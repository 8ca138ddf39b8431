package brokers_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A log directory as a real broker of 3.9.1 leaves it: files of 0 bytes in its first
// minute and for partitions without records, marks that it trusts when it comes back,
// a deletion that was not finished, a copy that is of no use beside its original.
func TestTakeOverFromARealBroker(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "1")
	const id = "0123456789abcdef0123456789abcdef"
	for name, data := range map[string]string{
		".kafka_cleanshutdown": `{"version":0,"brokerEpoch":42}`, ".lock": "", "cleaner-offset-checkpoint": "0\n1\nt 0 5\n",
		"recovery-point-offset-checkpoint": "", "log-start-offset-checkpoint": "", "replication-offset-checkpoint": "",
		"meta.properties":              "version=0\nbroker.id=1\n",
		"t-0/00000000000000000000.log": "", "t-0/00000000000000000000.index": strings.Repeat("\x00", 10<<10), "t-0/00000000000000000000.timeindex": strings.Repeat("\x00", 12<<10),
		"t-0/leader-epoch-checkpoint": "", "t-0/partition.metadata": "version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAQ",
		"gone-7." + id + "-delete/00000000000000000000.log": "records", "t-0." + id + "-future/00000000000000000000.log": "",
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(data), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	list := func() (names []string) {
		entries, err := os.ReadDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			names = append(names, e.Name())
		}
		return names
	}
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{Dirs: []string{filepath.Dir(dir)}}, nil)
		if got := list(); slices.Contains(got, ".kafka_cleanshutdown") || slices.Contains(got, "cleaner-offset-checkpoint") ||
			slices.Contains(got, "recovery-point-offset-checkpoint") || slices.Contains(got, "gone-7."+id+"-delete") || slices.Contains(got, "t-0."+id+"-future") {
			t.Errorf("while a broker of ours writes there: %v", got)
		}
		mustProduce(t, c, 1, "a", "b")
		c.end(t)
	})
	if points, err := commitlog.ReadOffsets(filepath.Join(dir, commitlog.RecoveryPointFile)); err != nil || points[t0] != 2 {
		t.Errorf("what it left says %v, %v", points, err)
	}
	if got := list(); slices.Contains(got, ".kafka_cleanshutdown") {
		t.Error("a real broker would not check the last segment")
	}
}

// Nobody knows which of two folders of one partition counts: the broker does not start.
func TestPartitionInTwoDirectories(t *testing.T) {
	dir := t.TempDir()
	dirs := []string{filepath.Join(dir, "a"), filepath.Join(dir, "b")}
	for _, d := range dirs {
		if err := os.MkdirAll(filepath.Join(d, "t-0"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	b, err := brokers.New(brokers.Options{ID: 1, Version: kafka.V3_9IV0, Logs: &brokers.LogOptions{Dirs: dirs}, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "h", Port: 1}}}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	effects := b.Step(time.Now(), brokers.Start{})
	exit, ok := effects[len(effects)-1].(brokers.Exit)
	if !ok || exit.Err == nil || !strings.Contains(exit.Err.Error(), dirs[0]) || !strings.Contains(exit.Err.Error(), dirs[1]) {
		t.Errorf("%+v", effects)
	}
}

// A log directory that is gone is noticed without any write; without the last one
// the process ends, as a real broker's does.
func TestLostDirectories(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, first := onDisk(t, kafka.V3_9IV0)
		mustProduce(t, c, 1, "a")
		time.Sleep(7 * time.Second)
		if err := os.Rename(filepath.Join(first, "1"), filepath.Join(first, "gone")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(6 * time.Second)
		if p := c.state(t, 1); p.Role == "leader" {
			t.Errorf("without the partition's directory: %+v", p)
		}
		if err := os.Rename(filepath.Join(filepath.Dir(first), "b", "1"), filepath.Join(first, "gone too")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(6 * time.Second)
		if _, err := c.host.Fault(t.Context(), brokers.FaultRequest{Broker: 1, Op: "status"}); err != brokers.ErrDown {
			t.Errorf("without any directory: %v", err)
		}
		c.host.Stop()
		if err := <-c.done; err == nil || !strings.Contains(err.Error(), "every log directory has failed") {
			t.Errorf("it ended with %v", err)
		}
	})
}
