//go:build unix

package apachetools

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"syscall"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// rollingRestart is the usual script for kafka-topics.sh, which ignores the exit code. In place
// of restarting a broker, it asks the test to, and goes on when the broker has stopped.
const rollingRestart = `
for id in 1 2 3; do
  echo "restart $id"
  read -r stopped
  while [ "$("$0" topics describe --under-replicated-partitions --timeout 1s "$@" | wc -l)" -ne 0 ]; do
    echo waiting
    sleep 0.2
  done
done
echo done
`

// An outage begins in place of a broker's restart, and returns the function that ends it.
type outage func(c *cluster, id kafka.BrokerID) (end func())

func brokerStops(c *cluster, id kafka.BrokerID) func() {
	c.stop(id)
	return func() { c.start(id) }
}

// brokersHang leaves their ports open.
func brokersHang(c *cluster, _ kafka.BrokerID) func() {
	signal := func(sig syscall.Signal) {
		for _, b := range c.brokers {
			c.check(b.Signal(sig))
		}
	}
	signal(syscall.SIGSTOP)
	return func() { signal(syscall.SIGCONT) }
}

func zooKeeperStops(c *cluster, _ kafka.BrokerID) func() {
	c.zookeeper.Stop()
	return func() { c.check(c.zookeeper.Restart()) }
}

// Broker 1 is the script's only bootstrap server, and the first to stop.
func TestRollingRestart(t *testing.T) {
	testenv.Require(t, testenv.Bash)
	onEachKind(t, func(t *testing.T, onKafka bool) {
		c := startCluster(t, onKafka)
		c.prepare(standingTopics[0], "")
		c.restartAll(byBrokers, brokerStops, brokerStops, brokerStops)
		c.restartAll(byBrokers, brokersHang, nil, nil)
		c.restartAll(byZooKeeper, zooKeeperStops, brokerStops, nil)
	})
}

// restartAll runs the script, with an outage or nil for each broker. The script must wait during each.
func (c *cluster) restartAll(way string, outages ...outage) {
	ctx, cancel := context.WithTimeout(c.t.Context(), 2*testenv.Patience)
	defer cancel()
	script := testenv.Command(ctx, "bash", append([]string{"-c", rollingRestart, program.Path}, c.address(way)...)...)
	stdin, err := script.StdinPipe()
	c.check(err)
	stdout, err := script.StdoutPipe()
	c.check(err)
	c.check(script.Start())
	lines := bufio.NewScanner(stdout)
	awaitStep := func(step string) {
		for lines.Scan() && lines.Text() == "waiting" {
		}
		if lines.Text() != step {
			c.t.Fatalf("%s: the script says %q, want %q", way, lines.Text(), step)
		}
		c.checkInSync(step)
	}
	for i, begin := range outages {
		id := kafka.BrokerID(i + 1)
		awaitStep(fmt.Sprint("restart ", id))
		end := func() {}
		if begin != nil {
			end = begin(c, id)
		}
		_, err := io.WriteString(stdin, "\n")
		c.check(err)
		for round := 0; begin != nil && round < 2; round++ {
			if !lines.Scan() || lines.Text() != "waiting" {
				c.t.Fatalf("%s: during outage %d, the script says %q", way, id, lines.Text())
			}
		}
		end()
	}
	awaitStep("done")
	c.check(script.Wait())
}

func (c *cluster) checkInSync(step string) {
	for _, t := range c.znodes().Topics {
		for _, p := range t.Partitions {
			if isr := p.State.Payload.ISR; len(isr) < len(p.Replicas) {
				c.t.Fatalf("the script says %q while %s-%d has the ISR %v", step, t.Name, p.Partition, isr)
			}
		}
	}
}
