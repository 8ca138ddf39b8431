package cli

import (
	"net"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// Whichever port of a server is in use, the answer is one line that names it, and
// everything that had begun has ended.
func TestPortsInUse(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	taken := ln.Addr().String()
	zk := zktest.StartZooKeeper(t).Connect()
	for _, args := range [][]string{
		{"dev", "--brokers", "1", "--admin", taken},
		{"dev", "--brokers", "1", "--listen", taken},
		{"broker", "--zookeeper", zk, "--ids", "1-2", "--admin", taken},
		{"run", "--zookeeper", zk, "--broker-id", "9", "--admin", taken},
		{"run", "--zookeeper", zk, "--broker-id", "9", "--listener", "PLAINTEXT://" + taken},
		{"zookeeper", "--listen", taken},
	} {
		var out strings.Builder
		err := run(t.Context(), args, &out)
		if err == nil || !strings.Contains(err.Error(), "address already in use") || !strings.Contains(err.Error(), taken) || cmdutil.ExitCode(err) != 1 {
			t.Errorf("%s: exit code %d, %v\n%s", args, cmdutil.ExitCode(err), err, out.String())
		}
	}
}
