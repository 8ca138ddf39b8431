package incidents

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// realSite is an Apache ensemble, Kafka's brokers and the program, each a process. If the script needs it, a server
// reaches ZooKeeper through relays of its own, and a broker advertises relays in place of its ports.
type realSite struct {
	t           *testing.T
	script      script
	ensemble    *testenv.ZKEnsemble
	brokers     map[kafka.BrokerID]*realBroker
	controllers map[party]*testenv.Process // unless they were told to end
	stopping    map[party]*testenv.Process
	firstPort   int // each party has two from here on
	toZooKeeper map[party][]*testenv.Proxy
	dir         string
}

type realBroker struct {
	*testenv.KafkaServer                  // nil before the first start
	relays               []*testenv.Proxy // in front of its two ports, or none
}

// unreal says why real servers cannot play a script, or returns "".
func (s script) unreal() string {
	if s.Virtual {
		return "it is for virtual time only"
	}
	if s.Kafka != "3.9.1" && s.Kafka != "2.4.1" {
		return "there are no jars of Kafka " + s.Kafka
	}
	for _, words := range s.steps() {
		if (words[0] == "cut" || words[0] == "hold") && words[2] != "zk" {
			return "a relay in front of a broker cannot tell who connects"
		}
	}
	return ""
}

func newRealSite(t *testing.T, s script) *realSite {
	testenv.KafkaJars(t, s.Kafka)
	r := &realSite{t: t, script: s, dir: t.TempDir(), firstPort: testenv.FreePorts(t, 2*(s.Brokers+2)), brokers: map[kafka.BrokerID]*realBroker{},
		controllers: map[party]*testenv.Process{}, stopping: map[party]*testenv.Process{}, toZooKeeper: map[party][]*testenv.Proxy{},
		ensemble: testenv.Ensemble(t, testenv.WithTick(tickTime), testenv.WithKey("maxSessionTimeout", fmt.Sprint(s.longestGrant().Milliseconds())))}
	if s.count("cut", "hold") > 0 {
		for _, id := range append(s.ids(), ourID) {
			for _, server := range r.ensemble.Addrs() {
				r.toZooKeeper[id] = append(r.toZooKeeper[id], testenv.NewProxy(t, server))
			}
		}
	}
	for _, id := range s.ids() {
		b := &realBroker{}
		if s.count("hang") > 0 {
			b.relays = []*testenv.Proxy{testenv.NewProxy(t, r.ports(id)[0]), testenv.NewProxy(t, r.ports(id)[1])}
		}
		r.brokers[id] = b
		t.Cleanup(func() {
			if b.KafkaServer != nil {
				b.Kill()
				if t.Failed() || *withLogs {
					t.Logf("the last lines of broker %d:\n%s", id, b.Output())
				}
			}
		})
	}
	return r
}

func (r *realSite) dial(ctx context.Context, network, address string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, network, address)
}

func (r *realSite) zooKeeper(from party) zkstore.Options {
	servers := r.ensemble.Addrs()
	for i, relay := range r.toZooKeeper[from] {
		servers[i] = relay.Addr()
	}
	return zkstore.Options{Servers: servers, Chroot: r.script.chroot(), SessionTimeout: r.script.session(from), Dialer: r.dial}
}

func (r *realSite) connect(from party) string {
	return strings.Join(r.zooKeeper(from).Servers, ",") + r.script.chroot()
}

func (r *realSite) setLink(l link, state linkState) { setRelays(r.toZooKeeper[l.low], state) }

func (r *realSite) setHung(id kafka.BrokerID, hung bool) {
	if hung {
		setRelays(r.brokers[id].relays, held)
	} else {
		setRelays(r.brokers[id].relays, open)
	}
}

func setRelays(relays []*testenv.Proxy, state linkState) {
	for _, relay := range relays {
		switch state {
		case open:
			relay.Restore()
		case held:
			relay.Hold(testenv.Up)
			relay.Hold(testenv.Down)
		case cut:
			relay.Cut()
		}
	}
}

func (r *realSite) killZooKeeper()  { r.ensemble.Kill() }
func (r *realSite) startZooKeeper() { r.ensemble.Restart() }

func (r *realSite) electZooKeeper() {
	r.ensemble.AwaitAll()
	old := r.ensemble.Leader()
	r.ensemble.Isolate(old)
	r.ensemble.Leader(old)
	r.ensemble.Heal()
}

func (r *realSite) loseQuorum() { r.ensemble.Isolate(0, 1) }

func (r *realSite) regainQuorum() {
	r.ensemble.Heal()
	r.ensemble.Leader()
}

// ports returns where a party listens: for the cluster, and for clients if they have a listener of their own.
func (r *realSite) ports(of party) []string {
	i := int(of) + 1
	if isOurs(of) {
		i = int(of - ourID)
	}
	return []string{fmt.Sprint("127.0.0.1:", r.firstPort+2*i), fmt.Sprint("127.0.0.1:", r.firstPort+2*i+1)}
}

func (r *realSite) advertised(id kafka.BrokerID) []string {
	ports := r.ports(id)
	for i, relay := range r.brokers[id].relays {
		ports[i] = relay.Addr()
	}
	return ports
}

func (r *realSite) address(id kafka.BrokerID) string {
	if r.script.Listeners {
		return r.advertised(id)[1]
	}
	return r.advertised(id)[0]
}

func (r *realSite) home(id kafka.BrokerID) string {
	return filepath.Join(r.dir, fmt.Sprint("broker-", id))
}
func (r *realSite) logDir(id kafka.BrokerID) string { return r.brokers[id].LogDir() }

func (r *realSite) listeners(ports []string) string {
	if r.script.Listeners {
		return fmt.Sprintf("PLAINTEXT://%s,%s://%s", ports[0], clientListener, ports[1])
	}
	return "PLAINTEXT://" + ports[0]
}

// keys are the lines that both brokers and controllers need.
func (r *realSite) keys(id party) []string {
	keys := []string{"listeners=" + r.listeners(r.ports(id)), fmt.Sprint("zookeeper.session.timeout.ms=", r.script.session(id).Milliseconds())}
	if r.script.Listeners {
		keys = append(keys, "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,"+clientListener+":PLAINTEXT")
	}
	return keys
}

func (r *realSite) startBrokers(ids ...kafka.BrokerID) error {
	var starts errgroup.Group
	for _, id := range ids {
		starts.Go(func() error { return r.startBroker(id) })
	}
	return starts.Wait()
}

func (r *realSite) startBroker(id kafka.BrokerID) (err error) {
	b := r.brokers[id]
	if b.KafkaServer != nil {
		return b.Start()
	}
	if err := os.Mkdir(r.home(id), 0o755); err != nil {
		return err
	}
	keys := append(r.keys(id), fmt.Sprint("broker.id=", id), "advertised.listeners="+r.listeners(r.advertised(id)), "zookeeper.connection.timeout.ms=60000")
	b.KafkaServer, err = testenv.StartKafkaAt(r.firstPort+2*(int(id)+1), r.home(id), r.connect(id), r.script.Kafka, append(keys, r.script.File...)...)
	return err
}

func (r *realSite) stopBroker(id kafka.BrokerID) {
	if err := r.brokers[id].Signal(syscall.SIGTERM); err != nil {
		r.t.Fatal(err)
	}
}

func (r *realSite) awaitExit(id kafka.BrokerID)  { r.brokers[id].Stop() }
func (r *realSite) killBroker(id kafka.BrokerID) { r.brokers[id].Kill() }

func (r *realSite) startController(id party, takeOver bool) {
	args := []string{"run", "--broker-id", fmt.Sprint(id)}
	if r.script.OwnFile { // as docs/security.md shows
		args = append(args, "--config", filepath.Join(r.home(1), "server.properties"), "--listener", r.listeners(r.ports(id)))
	} else {
		file := filepath.Join(r.dir, fmt.Sprint("controller-", id, ".properties"))
		if err := os.WriteFile(file, []byte(strings.Join(r.keys(id), "\n")), 0o644); err != nil {
			r.t.Fatal(err)
		}
		args = append(args, "--config", file, "--zookeeper", r.connect(id))
	}
	if takeOver {
		args = append(args, "--take-over")
	}
	if r.script.needsRegistration() {
		args = append(args, "--register")
	}
	if r.script.Guard {
		args = append(args, "--guard-lost-disks", "--inter-broker-protocol-version", r.script.Kafka)
	}
	process := testenv.Start(r.t, fmt.Sprint("run ", id), exec.Command(program, args...))
	r.controllers[id] = process
	r.t.Cleanup(func() {
		if *withLogs {
			r.t.Logf("the log of run %d:\n%s", id, process.Output())
		}
	})
}

func (r *realSite) stopController(id party) {
	r.stopping[id] = r.controllers[id]
	delete(r.controllers, id)
	if err := r.stopping[id].Cmd.Process.Signal(syscall.SIGTERM); err != nil {
		r.t.Fatal(err)
	}
}

func (r *realSite) killController(id party) {
	for _, processes := range []map[party]*testenv.Process{r.controllers, r.stopping} {
		if p := processes[id]; p != nil {
			p.Kill()
			delete(processes, id)
		}
	}
}

func (r *realSite) exits() (ended []string) {
	for id, p := range r.controllers {
		if p.Ended() {
			ended = append(ended, fmt.Sprintf("run %d has exited: %s", id, p.Output()))
			delete(r.controllers, id)
		}
	}
	return ended
}
