package cli

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestRunNotifiesSystemd(t *testing.T) {
	t.Chdir(t.TempDir()) // the absolute path may be too long for a socket
	t.Setenv("NOTIFY_SOCKET", "notify")
	systemd, err := net.ListenPacket("unixgram", "notify")
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	expect := func(want string) {
		t.Helper()
		buf := make([]byte, 100)
		_ = systemd.SetDeadline(time.Now().Add(time.Minute))
		if n, _, err := systemd.ReadFrom(buf); err != nil || string(buf[:n]) != want {
			t.Fatalf("received %q (%v), want %q", buf[:max(n, 0)], err, want)
		}
	}
	expectNothing := func() {
		t.Helper()
		if _, err := systemd.WriteTo([]byte("marker"), systemd.LocalAddr()); err != nil {
			t.Fatal(err)
		}
		expect("marker")
	}
	withController := "--zookeeper=" + zktest.StartCluster(t).ZooKeeper.Connect()

	if err := run(t.Context(), []string{"run", withController, "--broker-id=1"}, io.Discard); cmdutil.ExitCode(err) != 4 {
		t.Fatalf("start with the id of a broker: %v", err)
	}
	expectNothing()

	for role, zk := range map[string]string{"active": emptyZooKeeper(t), "standby": withController} {
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- run(ctx, strings.Fields("run --broker-id=77 --log-level=error "+zk), io.Discard) }()
		expect("READY=1")
		expectNothing()
		stop()
		if err := <-done; err != nil {
			t.Errorf("%s: %v", role, err)
		}
		expect("STOPPING=1")
		expectNothing()
	}
}
