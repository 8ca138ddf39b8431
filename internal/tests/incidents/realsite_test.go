package incidents

import (
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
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
	t           testing.TB
	script      script
	ensemble    *testenv.ZKEnsemble
	brokers     map[kafka.BrokerID]*realBroker
	controllers map[party]*testenv.Process // unless they were told to end
	stopping    map[party]*testenv.Process
	firstPort   int // each party has portsPerParty from here on
	toZooKeeper map[party][]*testenv.Proxy
	dir         string
}

type realBroker struct {
	*testenv.KafkaServer                         // nil before the first start
	relays               map[port]*testenv.Proxy // in front of its ports, or none
}

// unreal says why real servers cannot play a script, or returns "".
func (s script) unreal() string {
	if s.Virtual {
		return "it is for virtual time only"
	}
	if s.Kafka != "3.9.1" && s.Kafka != "2.4.1" {
		return "there are no jars of Kafka " + s.Kafka
	}
	if s.Typo && s.count("start") > 0 {
		return "Kafka does not start while a topic has a value that it cannot parse"
	}
	for _, words := range s.steps() {
		if (words[0] == "cut" || words[0] == "hold") && words[2] != "zk" {
			return "a relay in front of a broker cannot tell who connects"
		}
	}
	return ""
}

func newRealSite(t testing.TB, s script) *realSite {
	testenv.KafkaJars(t, s.Kafka)
	r := &realSite{t: t, script: s, dir: t.TempDir(), firstPort: testenv.FreePorts(t, portsPerParty*(s.Brokers+2)), brokers: map[kafka.BrokerID]*realBroker{},
		controllers: map[party]*testenv.Process{}, stopping: map[party]*testenv.Process{}, toZooKeeper: map[party][]*testenv.Proxy{},
		ensemble: testenv.Ensemble(t, testenv.WithTick(tickTime), testenv.WithKey("maxSessionTimeout", fmt.Sprint(s.longestGrant().Milliseconds())))}
	if s.count("cut", "hold") > 0 || s.ACLs > 0 {
		for _, id := range append(s.ids(), ourID) {
			for _, server := range r.ensemble.Addrs() {
				relay := testenv.NewProxy(t, server)
				if isBroker(id) {
					relay.DelayAt(testenv.Up, topicACLs+"/other-", aclsPerZnode*aclReadTime)
				}
				r.toZooKeeper[id] = append(r.toZooKeeper[id], relay)
			}
		}
	}
	for _, id := range s.ids() {
		b := &realBroker{relays: map[port]*testenv.Proxy{}}
		if s.count("hang") > 0 {
			for _, p := range s.ports() {
				b.relays[p] = testenv.NewProxy(t, r.bound(id, p))
			}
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
	return r.script.clientDialer(new(net.Dialer).DialContext)(ctx, network, address)
}

func (r *realSite) storedACLs() int { return r.script.ACLs }

func (r *realSite) zooKeeper(from party) zkstore.Options {
	servers := r.ensemble.Addrs()
	for i, relay := range r.toZooKeeper[from] {
		servers[i] = relay.Addr()
	}
	return zkstore.Options{Servers: servers, Chroot: r.script.chroot(), SessionTimeout: r.script.session(from),
		Dialer: new(net.Dialer).DialContext}
}

func (r *realSite) connect(from party) string {
	return strings.Join(r.zooKeeper(from).Servers, ",") + r.script.chroot()
}

func (r *realSite) setLink(l link, state linkState) { setRelays(r.toZooKeeper[l.low], state) }

func (r *realSite) setHung(id kafka.BrokerID, hung bool) {
	relays := slices.Collect(maps.Values(r.brokers[id].relays))
	if hung {
		setRelays(relays, held)
	} else {
		setRelays(relays, open)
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

func (r *realSite) portNumber(of party, p port) int {
	i := int(of) + 1
	if isOurs(of) {
		i = int(of - ourID)
	}
	return r.firstPort + portsPerParty*i + int(p-interBrokerPort)
}

// bound returns where a party listens.
func (r *realSite) bound(of party, p port) string {
	return fmt.Sprint("127.0.0.1:", r.portNumber(of, p))
}

func (r *realSite) advertised(id kafka.BrokerID, p port) string {
	if relay := r.brokers[id].relays[p]; relay != nil {
		return relay.Addr()
	}
	return r.bound(id, p)
}

func (r *realSite) address(id kafka.BrokerID) string {
	return r.advertised(id, r.script.portForClients())
}

func (r *realSite) home(id kafka.BrokerID) string {
	return filepath.Join(r.dir, fmt.Sprint("broker-", id))
}
func (r *realSite) logDir(id kafka.BrokerID) string { return r.brokers[id].LogDir() }

func (r *realSite) listeners(of party, address func(party, port) string) string {
	var all []string
	for _, p := range r.script.ports() {
		all = append(all, r.script.listenerName(p)+"://"+address(of, p))
	}
	return strings.Join(all, ",")
}

// keys are the lines that both brokers and controllers need.
func (r *realSite) keys(id party) []string {
	return []string{"listeners=" + r.listeners(id, r.bound), fmt.Sprint("zookeeper.session.timeout.ms=", r.script.session(id).Milliseconds())}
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
	keys := append(r.keys(id), fmt.Sprint("broker.id=", id), "advertised.listeners="+r.listeners(id, r.advertised), "zookeeper.connection.timeout.ms=60000")
	keys = slices.Concat(keys, r.script.securityKeys(), r.script.File)
	b.KafkaServer, err = testenv.StartKafka(r.portNumber(id, interBrokerPort), r.home(id), r.connect(id), r.script.Kafka, keys...)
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
		args = append(args, "--config", filepath.Join(r.home(1), "server.properties"), "--listener", r.listeners(id, r.bound))
	} else {
		file := filepath.Join(r.dir, fmt.Sprint("controller-", id, ".properties"))
		keys := append(r.keys(id), r.script.keysOfRun()...)
		if err := os.WriteFile(file, []byte(strings.Join(keys, "\n")), 0o644); err != nil {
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
		args = append(args, "--inter-broker-protocol-version", r.script.Kafka)
	} else {
		args = append(args, "--guard-lost-disks=false")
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
