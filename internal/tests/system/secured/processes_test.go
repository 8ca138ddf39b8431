package secured

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"syscall"

	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// The commands that start a node; the name of its file follows.
const (
	kafkaBroker   = "kafka.Kafka"
	ourBroker     = "broker --config"
	ourController = "run --config"
)

// node is the process of a broker or controller.
type node struct {
	*testenv.Process
	kind, addr string
}

func isJava(words string) bool { return strings.HasPrefix(words, "kafka.") }

// command returns a command of Kafka's if words begins with a class name, and one of ours otherwise.
func (c *cluster) command(ctx context.Context, jaas, words string) *exec.Cmd {
	option := "-Djava.security.auth.login.config=" + jaas
	cmd := testenv.Command(ctx, binary, strings.Fields(words)...)
	cmd.Env = []string{"KAFKA_OPTS=" + option}
	if isJava(words) {
		flags := []string{"-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", option, "-cp", ".:" + c.jars + "/*",
			"-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote", // for a faster start
			fmt.Sprint("-Dzookeeper.sasl.client=", !c.mutualTLS)}
		cmd = testenv.Command(ctx, "java", append(flags, strings.Fields(words)...)...)
	}
	cmd.Dir = c.dir
	return cmd
}

// start starts a node without waiting for it. A restarted node keeps its address and data.
func (c *cluster) start(kind string, id int, jaas string) *node {
	if c.addrs[id] == "" {
		c.addrs[id] = "127.0.0.1:" + c.freePort()
	}
	cmd := c.command(c.whole.Context(), jaas, kind)
	cmd.Args = append(cmd.Args, c.writeServer(id, c.addrs[id]))
	n := &node{testenv.Start(c.whole, fmt.Sprintf("node %d (%s)", id, kind), cmd), kind, c.addrs[id]}
	c.whole.Cleanup(func() {
		n.Kill()
		c.checkNoSecret(n.Name, n.Output())
	})
	if kind == kafkaBroker {
		c.Logf("real: Kafka 3.9.1 broker %d with SASL_SSL", id)
	}
	c.nodes[id] = n
	return n
}

// stop shuts a node down gracefully.
func (c *cluster) stop(id int) *node {
	n := c.nodes[id]
	delete(c.nodes, id)
	c.check(n.Cmd.Process.Signal(syscall.SIGTERM))
	select {
	case <-n.Exited:
	case <-c.limit().Done():
		c.Fatalf("node %d does not stop", id)
	}
	if n.kind != kafkaBroker && !n.Cmd.ProcessState.Success() {
		c.Fatalf("node %d: %v", id, n.Cmd.ProcessState)
	}
	return n
}

// failOver stops a controller and lets a standby succeed it. Kafka's brokers are
// candidates too, so they are paused during the election.
func (c *cluster) failOver(from, to int) {
	c.awaitLog(c.nodes[to], "listening")
	for _, n := range c.nodes {
		if n.kind == kafkaBroker {
			c.check(n.Cmd.Process.Signal(syscall.SIGSTOP))
			_, err := syscall.Wait4(n.Cmd.Process.Pid, nil, syscall.WUNTRACED, nil)
			c.check(err)
			defer func() { c.check(n.Cmd.Process.Signal(syscall.SIGCONT)) }()
		}
	}
	c.stop(from)
	c.awaitElected(to)
}

func (c *cluster) awaitLog(n *node, text string) {
	c.Helper()
	c.await(func() error {
		return errorUnless(strings.Contains(n.Output(), text), "%s has not logged %q", n.addr, text)
	})
}

func (c *cluster) checkNoSecret(source, out string) {
	if strings.Contains(out, secret) || strings.Contains(out, certtest.Password) {
		c.Errorf("%s printed a password", source)
	}
}

// toolWith runs a tool, which must end with the exit code and print all texts.
func (c *cluster) toolWith(jaas, words string, exit int, texts ...string) {
	c.Helper()
	if !isJava(words) {
		words += " --timeout 2m"
	}
	cmd := c.command(c.limit(), jaas, words)
	out, err := cmd.CombinedOutput()
	c.checkNoSecret(words, string(out))
	ok := cmd.ProcessState.ExitCode() == exit
	for _, text := range texts {
		ok = ok && strings.Contains(string(out), text)
	}
	c.check(errorUnless(ok, "%s: %v, want exit code %d and %q:\n%s", words, err, exit, texts, out))
}

// tool runs a tool with the brokers' JAAS file.
func (c *cluster) tool(words string, exit int, texts ...string) {
	c.Helper()
	c.toolWith(c.jaas, words, exit, texts...)
}

// as returns the flags with which a tool reaches broker 2 as user.
func (c *cluster) as(user string) string {
	return " --bootstrap-server " + c.addrs[2] + " --command-config " + user + ".properties"
}

// onZooKeeper returns the flags with which a tool reaches ZooKeeper.
func (c *cluster) onZooKeeper() string {
	if c.mutualTLS {
		return " --zookeeper " + c.connect + " --zk-tls-config-file zookeeper.properties"
	}
	return " --zookeeper " + c.connect
}
