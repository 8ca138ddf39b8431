package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// The embedded ZooKeeper enforces no quotas.
func TestFullZooKeeperQuota(t *testing.T) {
	testenv.Require(t, testenv.Java)
	address := testenv.ZooKeeper(t, testenv.On(testenv.Apache), testenv.WithProperty("zookeeper.enforceQuota", "true")).Addr()
	c := startDedicated(t, address)

	// This is what zkCli's "setquota -N 1 /brokers" writes.
	for _, znode := range [][2]string{
		{"/zookeeper/quota/brokers", ""},
		{"/zookeeper/quota/brokers/zookeeper_limits", "count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=1"},
		{"/zookeeper/quota/brokers/zookeeper_stats", "count=0,bytes=0"},
	} {
		if _, err := c.zk.Create(znode[0], []byte(znode[1]), 0, zk.WorldACL(zk.PermAll)); err != nil {
			t.Fatal(err)
		}
	}
	for _, way := range []string{"--zookeeper=" + address, "--bootstrap-server=" + c.listener} {
		var out strings.Builder
		err := run(t.Context(), []string{"topics", "create", "--yes", "--topic", "v", "--replica-assignment", "1", way}, &out)
		got := fmt.Sprint(&out, err)
		if want := "/brokers/topics/v: ZooKeeper: quota exceeded"; err == nil || !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %q", way, got, want)
		}
	}
}
