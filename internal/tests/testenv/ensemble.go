package testenv

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"
)

const ensembleSize = 3

// ZKEnsemble is three Apache ZooKeeper servers. The links between them can be cut, while clients still reach each.
type ZKEnsemble struct {
	Servers []*ZKServer

	t     testing.TB
	links [ensembleSize][]*Proxy // those from and to each server
}

// Ensemble starts three servers for one test, and waits until all serve.
//
// A server tells its peers under which name to call back, so relays on other ports would be bypassed. Instead, each
// JVM has a hosts file of its own, in which the peers' names stand for relays on other loopback addresses.
func Ensemble(t testing.TB, opts ...ZKOption) *ZKEnsemble {
	t.Helper()
	Require(t, Java)
	if runtime.GOOS != "linux" {
		t.Skip("an ensemble uses several loopback addresses, which only Linux has by default")
	}
	e := &ZKEnsemble{t: t}
	first := FreePorts(t, 2*ensembleSize)
	ports := func(i int) []int { return []int{first + 2*i, first + 2*i + 1} } // for followers, and for elections
	opts = slices.Clone(opts)
	for i := range ensembleSize {
		opts = append(opts, WithKey(fmt.Sprintf("server.%d", i+1), fmt.Sprintf("zk%d:%d:%d", i+1, ports(i)[0], ports(i)[1])))
	}
	// By default the pauses between attempts to elect grow to a minute.
	opts = append(opts, On(Apache), WithProperty("zookeeper.fastleader.maxNotificationInterval", "400"))
	for i := range ensembleSize {
		hosts := fmt.Sprintf("127.0.0.1 localhost zk%d\n", i+1)
		for peer := range ensembleSize {
			if peer == i {
				continue
			}
			host := fmt.Sprintf("127.0.%d.%d", i+1, peer+1)
			hosts += fmt.Sprintf("%s zk%d\n", host, peer+1)
			for _, port := range ports(peer) {
				link := newProxyAt(t, fmt.Sprintf("%s:%d", host, port), fmt.Sprintf("127.0.0.1:%d", port))
				e.links[i], e.links[peer] = append(e.links[i], link), append(e.links[peer], link)
			}
		}
		e.Servers = append(e.Servers, newMember(t, i+1, hosts, opts))
	}
	t.Cleanup(e.Kill)
	e.Restart()
	t.Logf("real: an ensemble of %d, such as %s", ensembleSize, e.Servers[0])
	return e
}

func newMember(t testing.TB, id int, hosts string, opts []ZKOption) *ZKServer {
	t.Helper()
	dir := t.TempDir()
	hostsFile := filepath.Join(dir, "hosts")
	z, err := newZKServer(dir, append(slices.Clip(opts), WithProperty("jdk.net.hosts.file", hostsFile)))
	if err == nil {
		err = errors.Join(os.Mkdir(z.DataDir(), 0o755), os.WriteFile(hostsFile, []byte(hosts), 0o644),
			os.WriteFile(filepath.Join(z.DataDir(), "myid"), fmt.Appendln(nil, id), 0o644))
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { z.reserved.Close() })
	return z
}

// Addrs returns the clients' addresses, in the order of Servers.
func (e *ZKEnsemble) Addrs() []string {
	var addrs []string
	for _, z := range e.Servers {
		addrs = append(addrs, z.Addr())
	}
	return addrs
}

// Connect returns the value for zookeeper.connect.
func (e *ZKEnsemble) Connect() string { return strings.Join(e.Addrs(), ",") }

// Kill ends all servers by SIGKILL.
func (e *ZKEnsemble) Kill() {
	for _, z := range e.Servers {
		z.Kill()
	}
}

// Restart starts all servers after Kill, and waits until they serve.
func (e *ZKEnsemble) Restart() {
	e.t.Helper()
	var starts errgroup.Group
	for _, z := range e.Servers {
		starts.Go(z.Restart)
	}
	if err := starts.Wait(); err != nil {
		e.t.Fatal(err)
	}
}

// Isolate cuts the servers with these indexes off from all others, until Heal. Two of them end the quorum.
func (e *ZKEnsemble) Isolate(servers ...int) {
	for _, i := range servers {
		for _, link := range e.links[i] {
			link.Cut()
		}
	}
}

// Heal restores all links. It does not wait for an election.
func (e *ZKEnsemble) Heal() {
	for _, link := range slices.Concat(e.links[:]...) {
		link.Restore()
	}
}

// Mode returns "leader" or "follower", or "" while that server does not serve.
func (e *ZKEnsemble) Mode(server int) string {
	status, _ := FourLetterWord(e.Servers[server].Addr(), "srvr") // no answer is no mode
	_, mode, _ := strings.Cut(status, "Mode: ")
	return firstLine(mode)
}

// Leader waits until a server other than the given ones leads, and returns its index.
func (e *ZKEnsemble) Leader(except ...int) (leader int) {
	e.t.Helper()
	Eventually(e.t, "a leader of the ensemble", func() bool {
		for leader = range e.Servers {
			if !slices.Contains(except, leader) && e.Mode(leader) == "leader" {
				return true
			}
		}
		return false
	})
	return leader
}

// AwaitAll waits until every server serves.
func (e *ZKEnsemble) AwaitAll() {
	e.t.Helper()
	for i := range e.Servers {
		Eventually(e.t, fmt.Sprintf("server %d of the ensemble serves", i+1), func() bool { return e.Mode(i) != "" })
	}
}
