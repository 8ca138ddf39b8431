package brokers_test

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// A lack of file handles is no disk failure: topics are still created, and writes
// that were refused succeed once there are handles again.
func TestOutOfFileHandles(t *testing.T) {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		allow := func(n uint64) {
			if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: n, Max: limit.Max}); err != nil {
				t.Fatal(err)
			}
		}
		c, first := onDisk(t, kafka.V3_9IV0)
		allow(0)
		defer allow(limit.Cur)
		c.addTopic(t, "new", 1, 1)
		if code := c.put("new", 1); code != kafka.KafkaStorageError {
			t.Errorf("without handles: %s", code)
		}
		time.Sleep(6 * time.Second)
		allow(limit.Cur)
		time.Sleep(2 * time.Second)
		mustProduce(t, c, 1, "a")
		if code := c.put("new", 1); code != kafka.NoError {
			t.Errorf("with handles again: %s", code)
		}
		for _, name := range []string{"partition.metadata", "leader-epoch-checkpoint"} {
			if _, err := os.Stat(filepath.Join(filepath.Dir(first), "b", "1", "new-0", name)); err != nil {
				t.Error(err)
			}
		}
		c.end(t)
	})
}
