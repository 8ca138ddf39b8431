package testenv

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
)

// KafkaServer is a running Apache Kafka broker on 127.0.0.1, with one PLAINTEXT
// listener for clients. It is in ZooKeeper mode, unless KRaftBroker started it.
type KafkaServer struct {
	ID      int
	Version string // the set of jars: 3.9.1
	port    int
	dir     string
	flags   []string // of the JVM
	cmd     *exec.Cmd
	out     *tail
	exited  chan struct{}
}

// KafkaBroker starts a broker for one test and stops it with the test. zk is
// zookeeper.connect, chroot included; version is a set of jars, such as 3.9.1;
// props are lines of server.properties, broker.id=1 unless they say otherwise.
// In them, {port} stands for the port of the PLAINTEXT listener.
func KafkaBroker(t testing.TB, zk, version string, props ...string) *KafkaServer {
	t.Helper()
	return kafkaFor(t, version, func(dir string) (*KafkaServer, error) { return StartKafka(FreePort(t), dir, zk, version, props...) })
}

// kafkaFor has start run a broker in a new directory, and removes both when the test ends.
func kafkaFor(t testing.TB, version string, start func(dir string) (*KafkaServer, error)) *KafkaServer {
	t.Helper()
	KafkaJars(t, version)
	dir, err := os.MkdirTemp("", "kafka") // a test's name may have a comma, which log.dirs would take for the end of a path
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	k, err := start(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(k.Kill)
	t.Logf("real: %s", k)
	return k
}

// StartKafka starts a broker on port, with its data in dir. It waits until the broker answers ApiVersions,
// which it does only once it is registered. The caller ends it with Stop or Kill.
func StartKafka(port int, dir, zk, version string, props ...string) (*KafkaServer, error) {
	k, err := newKafka(port, dir, zk, version, props)
	if err != nil {
		return nil, err
	}
	return k, k.Start()
}

// StartKafkaWith starts a broker whose server.properties has only the given text. It must have a PLAINTEXT listener at port.
func StartKafkaWith(properties string, port int, dir, version string) (*KafkaServer, error) {
	k, err := newKafka(port, dir, "", version, nil)
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(k.properties(), []byte(properties), 0o644); err != nil {
		return nil, err
	}
	return k, k.Start()
}

// newKafka writes a broker's files. zk is empty in KRaft mode.
func newKafka(port int, dir, zk, version string, props []string) (*KafkaServer, error) {
	k := &KafkaServer{ID: 1, Version: version, port: port, dir: dir, flags: archiveFlags(version)}
	var cfg bytes.Buffer
	fmt.Fprintf(&cfg, "broker.id=1\nlisteners=PLAINTEXT://127.0.0.1:%d\nlog.dirs=%s\n", port, k.LogDir())
	if zk != "" {
		fmt.Fprintf(&cfg, "zookeeper.connect=%s\nzookeeper.session.timeout.ms=18000\n", zk)
	}
	cfg.WriteString("num.partitions=1\noffsets.topic.replication.factor=1\noffsets.topic.num.partitions=4\n" +
		"transaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1\ntransaction.state.log.num.partitions=4\n" +
		"group.initial.rebalance.delay.ms=0\nlog.cleaner.dedupe.buffer.size=2097152\ncontrolled.shutdown.retry.backoff.ms=500\n")
	for _, p := range props { // of a key that comes twice, the last counts
		fmt.Fprintln(&cfg, strings.ReplaceAll(p, "{port}", strconv.Itoa(port)))
		if id, ok := strings.CutPrefix(p, "broker.id="); ok {
			if _, err := fmt.Sscan(id, &k.ID); err != nil {
				return nil, fmt.Errorf("%s: %w", p, err)
			}
		}
	}
	log4j := "log4j.rootLogger=WARN, stderr\nlog4j.appender.stderr=org.apache.log4j.ConsoleAppender\nlog4j.appender.stderr.target=System.err\n" +
		"log4j.appender.stderr.layout=org.apache.log4j.PatternLayout\nlog4j.appender.stderr.layout.ConversionPattern=[%d] %p %m (%c)%n\n"
	for name, text := range map[string]string{"server.properties": cfg.String(), "log4j.properties": log4j} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			return nil, fmt.Errorf("write Kafka's configuration: %w", err)
		}
	}
	return k, nil
}

// Start starts a stopped broker again, on the same port and data.
func (k *KafkaServer) Start() error {
	k.out = &tail{}
	k.cmd = k.java("kafka.Kafka", k.properties())
	if err := k.chooseJava(); err != nil {
		return err
	}
	k.cmd.Stdout, k.cmd.Stderr = k.out, k.out
	if err := k.cmd.Start(); err != nil {
		return fmt.Errorf("start Kafka %s: %w", k.Version, err)
	}
	cmd, exited := k.cmd, make(chan struct{})
	k.exited = exited
	go func() { cmd.Wait(); close(exited) }()
	return k.awaitAnswer(3 * time.Minute)
}

// java returns the command that runs a main class of the broker's release.
func (k *KafkaServer) java(classAndArgs ...string) *exec.Cmd {
	flags := []string{"-Xms64m", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
		"-Dlog4j2.statusLoggerLevel=OFF", // Kafka 4 logs through reload4j here, and its unused Log4j 2 would complain
		"-Dlog4j.configuration=file:" + filepath.Join(k.dir, "log4j.properties"), "-cp", filepath.Join(JarsDir(), k.Version, "*")}
	return Command(context.Background(), "java", slices.Concat(k.flags, flags, classAndArgs)...)
}

// chooseJava gives the broker Java 17 if it needs that. Before 3.9.1, Kafka's SASL calls Subject.getSubject,
// which Java 25 refuses.
func (k *KafkaServer) chooseJava() error {
	properties, err := os.ReadFile(k.properties())
	if err != nil || k.Version >= "3.9.1" || !bytes.Contains(properties, []byte("sasl.")) {
		return err
	}
	found, _ := filepath.Glob(cmp.Or(os.Getenv("TEST_JAVA17"), "/usr/lib/jvm/java-17-*/bin/java"))
	if len(found) == 0 {
		return fmt.Errorf("SASL in Kafka %s needs Java 17; install it (on Debian: make deps), or name its java in TEST_JAVA17", k.Version)
	}
	k.cmd.Path, k.cmd.Args[0] = found[0], found[0]
	return nil
}

func (k *KafkaServer) properties() string { return filepath.Join(k.dir, "server.properties") }

func (k *KafkaServer) awaitAnswer(timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	poll := time.NewTicker(100 * time.Millisecond)
	defer poll.Stop()
	for {
		select {
		case <-k.exited:
			return fmt.Errorf("broker of Kafka %s ended before it served: %s", k.Version, k.out)
		case <-ctx.Done():
			k.Kill()
			return fmt.Errorf("broker of Kafka %s did not serve within %s: %s", k.Version, timeout, k.out)
		case <-poll.C:
		}
		if k.answers(ctx) {
			return nil
		}
	}
}

func (k *KafkaServer) answers(ctx context.Context) bool {
	c, err := wire.Dial(ctx, k.Addr(), wire.DialOptions{ClientID: "test"})
	if err != nil {
		return false
	}
	defer c.Close()
	_, err = c.APIVersions(ctx)
	return err == nil
}

// String describes the broker for test logs.
func (k *KafkaServer) String() string {
	return fmt.Sprintf("Apache Kafka %s, broker %d on %s", k.Version, k.ID, k.Addr())
}

// Addr returns the broker's HOST:PORT.
func (k *KafkaServer) Addr() string { return fmt.Sprintf("127.0.0.1:%d", k.port) }

// Port returns the listener's port.
func (k *KafkaServer) Port() int { return k.port }

// LogDir returns the broker's log directory, unless its properties name others.
func (k *KafkaServer) LogDir() string { return filepath.Join(k.dir, "logs") }

// Output returns the broker's latest warnings and errors.
func (k *KafkaServer) Output() string { return k.out.String() }

// Stop ends the broker by SIGTERM, which is a controlled shutdown, and waits.
func (k *KafkaServer) Stop() { k.end(syscall.SIGTERM) }

// Kill ends the broker by SIGKILL and waits for it.
func (k *KafkaServer) Kill() { k.end(syscall.SIGKILL) }

func (k *KafkaServer) end(sig syscall.Signal) {
	k.cmd.Process.Signal(sig)
	<-k.exited
}

// Signal sends a signal to the broker, say SIGSTOP and SIGCONT.
func (k *KafkaServer) Signal(sig syscall.Signal) error { return k.cmd.Process.Signal(sig) }
