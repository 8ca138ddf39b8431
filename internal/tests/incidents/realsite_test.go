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
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// realSite is an Apache ensemble, Kafka's brokers and the program, each a process.
type realSite struct {
	t          *testing.T
	script     script
	ensemble   *testenv.ZKEnsemble
	brokers    []*testenv.KafkaServer // by id; nil before the first start
	firstPort  int                    // of the clients' listeners, by id; the controller has the first and the last
	controller *testenv.Process
	dir        string
}

func newRealSite(t *testing.T, s script) *realSite {
	testenv.KafkaJars(t, s.Kafka)
	r := &realSite{t: t, script: s, dir: t.TempDir(), brokers: make([]*testenv.KafkaServer, s.Brokers+1), firstPort: testenv.FreePorts(t, s.Brokers+2),
		ensemble: testenv.Ensemble(t, testenv.WithTick(tickTime))}
	t.Cleanup(func() {
		for _, b := range r.brokers {
			if b != nil {
				b.Kill()
				if t.Failed() {
					t.Logf("the last lines of broker %d:\n%s", b.ID, b.Output())
				}
			}
		}
	})
	return r
}

func (r *realSite) dial(ctx context.Context, network, address string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, network, address)
}

func (r *realSite) zooKeeper() zkstore.Options {
	return zkstore.Options{Servers: r.ensemble.Addrs(), Chroot: r.script.chroot()}
}

func (r *realSite) connect() string { return r.ensemble.Connect() + r.script.chroot() }
func (r *realSite) killZooKeeper()  { r.ensemble.Kill() }
func (r *realSite) startZooKeeper() { r.ensemble.Restart() }

func (r *realSite) electZooKeeper() {
	r.ensemble.AwaitAll()
	old := r.ensemble.Leader()
	r.ensemble.Isolate(old)
	r.ensemble.Leader(old)
	r.ensemble.Heal()
}

func (r *realSite) loseQuorum(d time.Duration) {
	r.ensemble.Isolate(0, 1)
	time.Sleep(d)
	r.ensemble.Heal()
	r.ensemble.Leader()
}

func (r *realSite) address(id kafka.BrokerID) string {
	if r.script.Listeners {
		return r.port(int(id))
	}
	return r.brokers[id].Addr()
}

func (r *realSite) port(i int) string               { return fmt.Sprint("127.0.0.1:", r.firstPort+i) }
func (r *realSite) logDir(id kafka.BrokerID) string { return r.brokers[id].LogDir() }

// listenerKeys are the lines that brokers and controller need for these listeners.
func (r *realSite) listenerKeys(internal, external string) []string {
	if !r.script.Listeners {
		return []string{"listeners=PLAINTEXT://" + internal}
	}
	return []string{fmt.Sprintf("listeners=PLAINTEXT://%s,%s://%s", internal, clientListener, external),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT," + clientListener + ":PLAINTEXT"}
}

func (r *realSite) startBrokers(ids ...kafka.BrokerID) {
	var starts errgroup.Group
	for _, id := range ids {
		starts.Go(func() error { return r.startBroker(id) })
	}
	if err := starts.Wait(); err != nil {
		r.t.Fatal(err)
	}
}

func (r *realSite) startBroker(id kafka.BrokerID) (err error) {
	if r.brokers[id] != nil {
		return r.brokers[id].Start()
	}
	dir := filepath.Join(r.dir, fmt.Sprint("broker-", id))
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	keys := append(r.listenerKeys("127.0.0.1:{port}", r.port(int(id))), fmt.Sprint("broker.id=", id),
		fmt.Sprint("zookeeper.session.timeout.ms=", sessionOf(id).Milliseconds()), "zookeeper.connection.timeout.ms=60000")
	r.brokers[id], err = testenv.StartKafka(dir, r.connect(), r.script.Kafka, append(keys, r.script.File...)...)
	return err
}

func (r *realSite) stopBroker(id kafka.BrokerID) {
	if err := r.brokers[id].Signal(syscall.SIGTERM); err != nil {
		r.t.Fatal(err)
	}
}

func (r *realSite) awaitExit(id kafka.BrokerID)  { r.brokers[id].Stop() }
func (r *realSite) killBroker(id kafka.BrokerID) { r.brokers[id].Kill() }

func (r *realSite) startController(takeOver bool) {
	keys := append(r.listenerKeys(r.port(0), r.port(r.script.Brokers+1)), fmt.Sprint("zookeeper.session.timeout.ms=", ourSession.Milliseconds()))
	file := filepath.Join(r.dir, "controller.properties")
	if err := os.WriteFile(file, []byte(strings.Join(keys, "\n")), 0o644); err != nil {
		r.t.Fatal(err)
	}
	args := []string{"run", "--zookeeper", r.connect(), "--broker-id", fmt.Sprint(ourID), "--config", file}
	if takeOver {
		args = append(args, "--take-over")
	}
	if r.script.needsRegistration() {
		args = append(args, "--register")
	}
	r.controller = testenv.Start(r.t, "run", exec.Command(program, args...))
}

func (r *realSite) stopController() {
	if err := r.controller.Cmd.Process.Signal(syscall.SIGTERM); err != nil {
		r.t.Fatal(err)
	}
}

func (r *realSite) killController() { r.controller.Kill() }
