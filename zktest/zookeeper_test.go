package zktest_test

import (
	"cmp"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// withZooKeeper runs test on a server in virtual time.
func withZooKeeper(t *testing.T, test func(*testing.T, *zktest.ZooKeeper), options ...zktest.Option) {
	synctest.Test(t, func(t *testing.T) { test(t, zktest.StartZooKeeper(t, append(options, zktest.InMemory())...)) })
}

// abandon leaves a session of 10 s without a client. It owns /abandoned.
func abandon(t *testing.T, z *zktest.ZooKeeper) {
	t.Helper()
	d := &cutDialer{z: z}
	conn, _ := connect(t, z, 10*time.Second, d.dial)
	create(t, conn, "/abandoned", "", zk.FlagEphemeral)
	d.cut()
	synctest.Wait()
}

// answerTo sends a request, and returns all that arrives until the server closes the connection.
func answerTo(conn net.Conn, request string) string {
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(time.Minute))
	_, _ = io.WriteString(conn, request) // a failure leaves the answer empty
	answer, _ := io.ReadAll(conn)
	return string(answer)
}

func TestInspectionEdges(t *testing.T) {
	withZooKeeper(t, func(t *testing.T, z *zktest.ZooKeeper) {
		conn, _ := connect(t, z, longSession, z.DialTimeout)
		for _, path := range []string{"/p", "/p/c", "/p/a", "/p/b", "/p/a/x", "/zookeepers"} {
			create(t, conn, path, "data", 0)
		}
		n, _ := z.Node("/p")
		n.Data[0], n.ACL[0].Scheme = 'X', "changed"
		if n, _ = z.Node("/p"); n.Path != "/p" || string(n.Data) != "data" || n.ACL[0].Scheme != "world" {
			t.Errorf("changing a copy has changed the znode: %+v", n)
		}
		if got := z.Children("/p"); !slices.Equal(got, []string{"a", "b", "c"}) {
			t.Errorf("children %v", got)
		}
		for root, want := range map[string][]string{
			"/":          {"/p", "/p/a", "/p/a/x", "/p/b", "/p/c", "/zookeepers"},
			"/p/a":       {"/p/a", "/p/a/x"},
			"/zookeeper": {"/zookeeper", "/zookeeper/config", "/zookeeper/quota"},
			"/none":      nil,
		} {
			if got := z.Paths(root); !slices.Equal(got, want) || (got == nil) != (want == nil) {
				t.Errorf("paths of %s: %#v, want %v", root, got, want)
			}
		}

		_, err := conn.Set("/p/b", []byte("two\nlines"), 0)
		check(t, err)
		_, err = conn.CreateContainer("/container", nil, zk.FlagContainer, zk.WorldACL(zk.PermAll))
		check(t, err)
		_, err = conn.CreateTTL("/ttl", nil, zk.FlagTTL, zk.WorldACL(zk.PermAll), time.Hour)
		check(t, err)
		for path, want := range map[string]string{"/p/b": `"two\nlines" v1`, "/container": `"" v0`, "/ttl": `"" v0`} {
			if got := z.Dump(path); got != path+" "+want+"\n" || z.SessionOf(path) != 0 {
				t.Errorf("dump %q, owner 0x%x", got, z.SessionOf(path))
			}
		}
	})
}

func TestDisconnectAll(t *testing.T) {
	withZooKeeper(t, func(t *testing.T, z *zktest.ZooKeeper) {
		for range 5 {
			connect(t, z, longSession, z.DialTimeout)
		}
		z.DisconnectAll()
		sessions := z.Sessions() // the clients pause a second before they reconnect
		if len(sessions) != 5 || !slices.IsSortedFunc(sessions, func(a, b zktest.Session) int { return cmp.Compare(a.ID, b.ID) }) {
			t.Errorf("sessions %+v", sessions)
		}
		for _, s := range sessions {
			if s.Client != "" || z.Disconnect(s.ID) {
				t.Errorf("session %+v still had a connection", s)
			}
		}
		if z.Disconnect(7) || z.Expire(7) {
			t.Error("a session that never existed was found")
		}
		if !z.Server().Expire(sessions[0].ID) || len(z.Sessions()) != 4 {
			t.Error("Server returns another server")
		}
	})
}

func TestPauseStopsAndResumeRestartsTimeouts(t *testing.T) {
	withZooKeeper(t, func(t *testing.T, z *zktest.ZooKeeper) {
		abandon(t, z)
		time.Sleep(9 * time.Second)
		z.Pause()
		if time.Sleep(time.Minute); !z.Exists("/abandoned") {
			t.Fatal("the session has expired during the pause")
		}
		z.Resume()
		if time.Sleep(9900 * time.Millisecond); !z.Exists("/abandoned") {
			t.Error("the session has not had a whole timeout after Resume")
		}
		if time.Sleep(300 * time.Millisecond); z.Exists("/abandoned") {
			t.Error("the session has outlived its timeout")
		}
	})
}

func TestManualClockStopsOnlyTheServer(t *testing.T) {
	withZooKeeper(t, func(t *testing.T, z *zktest.ZooKeeper) {
		abandon(t, z)
		if time.Sleep(time.Minute); !z.Exists("/abandoned") {
			t.Error("the session has expired without Advance")
		}
		if z.Advance(11 * time.Second); z.Exists("/abandoned") {
			t.Error("Advance has returned before the expiry")
		}
		conn, _ := connect(t, z, 3*time.Second, z.DialTimeout)
		z.Pause()
		defer z.Resume()
		if time.Sleep(5 * time.Second); conn.State() == zk.StateHasSession {
			t.Error("the client's own timeout has not fired")
		}
	}, zktest.ManualClock())
}

func TestAdvanceNeedsManualClock(t *testing.T) {
	withZooKeeper(t, func(t *testing.T, z *zktest.ZooKeeper) {
		defer func() {
			if said, _ := recover().(string); !strings.Contains(said, "ManualClock") {
				t.Errorf("the panic says %q", said)
			}
		}()
		z.Advance(time.Second)
	})
}

func TestServerOptions(t *testing.T) {
	for want, options := range map[time.Duration][]zktest.Option{
		40 * time.Second: nil,
		time.Minute:      {zktest.Server(func(o *zkserver.Options) { o.MaxSessionTimeout = time.Minute })},
	} {
		withZooKeeper(t, func(t *testing.T, z *zktest.ZooKeeper) {
			connect(t, z, time.Hour, z.DialTimeout)
			if got := z.Sessions()[0].Timeout; got != want {
				t.Errorf("the longest session timeout is %v, want %v", got, want)
			}
			for word, want := range map[string]string{"conf": "tickTime=100\n", "srvr": "version: 3.9.", "mntr": "standalone"} {
				conn, err := z.Dial(t.Context(), "no network", "no address")
				check(t, err)
				if got := answerTo(conn, word); !strings.Contains(got, want) {
					t.Errorf("%s: want %q in\n%s", word, want, got)
				}
			}
		}, options...)
	}
}

func TestBrokerOptionsLeaveAZooKeeperAlone(t *testing.T) {
	withZooKeeper(t, func(t *testing.T, z *zktest.ZooKeeper) {
		if paths, sessions := z.Paths("/"), z.Sessions(); len(paths)+len(sessions) > 0 {
			t.Errorf("znodes %v, sessions %v", paths, sessions)
		}
	}, zktest.Brokers(5), zktest.Topic("t", 1, 1), zktest.Release("3.9"), zktest.WithoutRecords(), zktest.SessionTimeout(time.Second))
}

func TestDefaultAddressIsAFreeLoopbackPort(t *testing.T) {
	one, two := zktest.StartZooKeeper(t).Connect(), zktest.StartZooKeeper(t).Connect()
	if one == two || !strings.HasPrefix(one, "127.0.0.1:") {
		t.Errorf("addresses %s and %s", one, two)
	}
}

func TestDataDirHasApachesLayout(t *testing.T) {
	dir := t.TempDir()
	withZooKeeper(t, func(t *testing.T, z *zktest.ZooKeeper) { abandon(t, z) }, zktest.DataDir(dir))
	for _, pattern := range []string{"log.*", "snapshot.*"} {
		if files, err := filepath.Glob(filepath.Join(dir, "version-2", pattern)); len(files) == 0 {
			t.Errorf("no file version-2/%s: %v", pattern, err)
		}
	}
}
