package cli

import (
	"context"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/testhook"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
)

// failEveryDial makes each connection fail as its host name says, and counts the attempts.
func failEveryDial(t *testing.T) *atomic.Int32 {
	attempts := new(atomic.Int32)
	t.Cleanup(testhook.Redirect(func(_ context.Context, _, address string) (net.Conn, error) {
		attempts.Add(1)
		host, _, _ := strings.Cut(address, ":")
		return nil, map[string]error{"closed": syscall.ECONNREFUSED, "far": syscall.EHOSTUNREACH, "typo": &net.DNSError{Err: "no such host", IsNotFound: true}}[host]
	}))
	return attempts
}

func TestToolsTryAClosedZooKeeperOnce(t *testing.T) {
	attempts := failEveryDial(t)
	for _, line := range []string{"topics ls", "topics create t", "reassign cancel", "reassign generate --decommission 1", "elect preferred --all",
		"status", "status --watch", "wait", "doctor", "rehearse failover", "zk ls /", "zk create /a", "zk watch /a", "kraft status"} {
		synctest.Test(t, func(t *testing.T) {
			defer time.Sleep(2 * time.Second) // lets the ZooKeeper library's Close end
			attempts.Store(0)
			var printed awaitedLog
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			root, began := rootCommand(), time.Now()
			root.SetArgs(strings.Fields(line + " --zookeeper closed:1,typo:1,closed:2"))
			root.SetOut(&printed)
			root.SetErr(&printed)
			err := root.ExecuteContext(ctx)
			if cmdutil.ExitCode(err) != 3 || !strings.Contains(printed.String()+err.Error(), "give --timeout") ||
				attempts.Load() != 3 || time.Since(began) >= time.Second || strings.Contains(printed.String(), "level=") {
				t.Errorf("%s: %d attempts in %v, exit code %d, %v\n%s", line, attempts.Load(), time.Since(began), cmdutil.ExitCode(err), err, printed.String())
			}
		})
	}
}

func TestWhoWaitsForZooKeeper(t *testing.T) {
	failEveryDial(t)
	for line, least := range map[string]time.Duration{
		"topics ls --zookeeper closed:1 --timeout 45s":    45 * time.Second,
		"zk create /a --zookeeper closed:1 --timeout 45s": 45 * time.Second,
		"wait --zookeeper closed:1 --timeout 2m":          2 * time.Minute,
		"topics ls --zookeeper closed:1,far:1":            18 * time.Second, // one of them may yet answer
		"run --broker-id 1 --zookeeper closed:1":          18 * time.Second,
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
			defer cancel()
			root, began := rootCommand(), time.Now()
			root.PersistentPreRun = func(cmd *cobra.Command, _ []string) { cmdutil.WaitIfTimeoutGiven(cmd) } // run would also catch signals
			root.SetArgs(strings.Fields(line))
			root.SetErr(io.Discard)
			if err := root.ExecuteContext(ctx); time.Since(began) < least {
				t.Errorf("%s: gave up after %v: %v", line, time.Since(began), err)
			}
		})
	}
}

func TestAddressesAsPrinted(t *testing.T) {
	c := startToolCluster(t, "--zookeeper")
	broker := c.Bootstrap()[0]
	port := func(address string) string { return address[strings.LastIndex(address, ":")+1:] }
	for _, to := range []string{"--bootstrap-server=PLAINTEXT://" + broker, "--bootstrap-server=" + port(broker), "--zookeeper=" + port(c.ZooKeeper.Connect())} {
		if got := printedBy(t, "topics", "ls", to); got != "pay\n" {
			t.Errorf("%s: %q", to, got)
		}
	}
	err := run(t.Context(), []string{"topics", "ls", "--bootstrap-server=SSL://" + broker}, io.Discard)
	if cmdutil.ExitCode(err) != 2 || !strings.Contains(err.Error(), "does not turn on TLS") {
		t.Error(err)
	}
}
