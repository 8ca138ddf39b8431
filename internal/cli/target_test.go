package cli

import (
	"net"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// The scripts get a cluster with the topic pay at $ZK and $BROKERS, other brokers at $OTHER,
// a ZooKeeper with the id of the other cluster at $COPY, and a port that hangs up at $DEAF.
func TestTargetScripts(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--zookeeper")
	other := zktest.StartCluster(t, zktest.BrokerIDs(1), longSessions)
	copied := treetest.Healthy()
	copied.Set(zkpaths.ClusterID, []byte(other.ZooKeeper.Data(zkpaths.ClusterID)))
	variables := map[string]string{"ZK": c.ZooKeeper.Connect(), "BROKERS": c.BootstrapServers(), "OTHER": other.BootstrapServers(),
		"COPY": treetest.Serve(t, copied.Tree), "DEAF": deafPort(t), "GORACE": "atexit_sleep_ms=0"}
	testscript.Run(t, testscript.Params{Dir: "testdata/target", Cmds: commands, Setup: func(e *testscript.Env) error {
		for name, value := range variables {
			e.Setenv(name, value)
		}
		return nil
	}})
}

func deafPort(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			conn.Close()
		}
	}()
	return l.Addr().String()
}
