package troubles

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func TestFullDisk(t *testing.T) {
	testenv.Require(t, testenv.Kafka)
	volumes := map[int]string{1: smallVolume(t), 2: smallVolume(t)}
	c := startBrokers(t, "3.9.1", []string{"a", "b"}, func(id int) []string { return []string{"log.dirs=" + volumes[id] + "/logs"} })
	c.flags = []string{"--probe"}
	c.create("t", "1")
	client := c.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer client.Close()
	for range 28 {
		c.must(client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: make([]byte, 512<<10)}).FirstErr())
	}
	ballast := filepath.Join(volumes[2], "ballast")
	c.must(os.WriteFile(ballast, make([]byte, 40<<20*96/100), 0o600))

	plan := c.file(`{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1,2]}]}`)
	rehearse := []string{"rehearse", "reassign", plan, "--probe", "--zookeeper", c.zk.Addr()}
	execute := []string{"reassign", "execute", plan, "--bootstrap-server", c.bootstrap()}
	full := c.diagnose(`disk-nearly-full broker 2:`)[0]
	c.want(1, `^not safe: broker 2: it would get 14.* cannot fit`, rehearse...)
	out, err := testenv.Command(t.Context(), program.Path, append(execute, "--dry-run")...).CombinedOutput()
	t.Logf("%s", out)
	if err == nil || !strings.Contains(string(out), "broker 2: it would get 14") {
		t.Errorf("reassign does not refuse; error %v", err)
	}

	c.follow(full, "remove files that are not in a log directory")
	c.must(os.Remove(ballast))
	c.want(0, `^safe`, rehearse...)
	c.want(0, `t-0`, append(execute, "--wait")...)
	c.wantHealthy()
}

// smallVolume mounts 40 MiB of memory, so that the machine's disk does not matter.
func smallVolume(t *testing.T) string {
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=40m"); err != nil {
		t.Skipf("needs the right to mount a small volume: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return dir
}
