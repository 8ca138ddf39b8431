package testenv

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/zkserver"
)

// ZKKind selects the ZooKeeper implementation.
type ZKKind string

const (
	Embedded ZKKind = "embedded" // zkserver in the test's own process
	Program  ZKKind = "process"  // "zkcontroller zookeeper" as a child process; needs WithProgram
	Apache   ZKKind = "apache"   // Apache ZooKeeper as a Java child process
)

// Chosen returns the kind that TEST_ZOOKEEPER names, or Embedded if it is unset.
// "make test-real" repeats tests with TEST_ZOOKEEPER=apache; a test that needs one kind uses On.
func Chosen(t testing.TB) ZKKind {
	t.Helper()
	switch k := ZKKind(os.Getenv("TEST_ZOOKEEPER")); k {
	case "":
		return Embedded
	case Embedded, Apache:
		return k
	default:
		t.Fatalf("TEST_ZOOKEEPER=%s: it can be %s or %s", k, Embedded, Apache)
		return ""
	}
}

// ZKJars returns the set of jars of Apache ZooKeeper's server and client, for tests that name none.
func ZKJars() string { return cmp.Or(os.Getenv("TEST_ZOOKEEPER_JARS"), "zk-3.9.5") }

// ZKOption changes how a ZooKeeper server is started.
type ZKOption func(*zkConfig)

type zkConfig struct {
	kind    ZKKind
	program string // path of zkcontroller, for Program
	jars    string // set of jars; "" selects ZKJars
	tick    time.Duration
	keys    map[string]string
	props   []string
	timeout time.Duration
}

// On selects the kind of server regardless of TEST_ZOOKEEPER.
func On(k ZKKind) ZKOption { return func(c *zkConfig) { c.kind = k } }

// WithProgram runs the server as a process of the zkcontroller binary at path.
func WithProgram(path string) ZKOption {
	return func(c *zkConfig) { c.kind, c.program = Program, path }
}

// WithJars runs Apache ZooKeeper from a set of jars: "zk-3.9.5", "3.9.1" (ZooKeeper 3.8.4),
// "2.4.1" (3.5.7), or "debian" for /usr/share/java (3.8.0).
func WithJars(set string) ZKOption { return func(c *zkConfig) { c.kind, c.jars = Apache, set } }

// WithTick sets tickTime, 500 ms unless given. Session time-outs are between 2 and 20 ticks.
func WithTick(d time.Duration) ZKOption { return func(c *zkConfig) { c.tick = d } }

// WithKey sets a key of zoo.cfg; forceSync is no unless given.
func WithKey(key, value string) ZKOption { return func(c *zkConfig) { c.keys[key] = value } }

// WithProperty adds a -D system property.
func WithProperty(key, value string) ZKOption {
	return func(c *zkConfig) { c.props = append(c.props, "-D"+key+"="+value) }
}

// ZKServer is a running ZooKeeper on 127.0.0.1.
type ZKServer struct {
	Version  string // as reported by srvr
	Kind     ZKKind
	Set      string           // the set of jars, for Apache
	Embedded *zkserver.Server // for Embedded; Restart replaces it
	cfg      zkConfig
	dir      string
	port     int
	reserved io.Closer // keeps the port from other tests, also while the server is down
	cmd      *exec.Cmd
	out      *tail
	exited   chan struct{} // closed when it has ended
}

// ZooKeeper starts a server for one test and stops it with the test.
func ZooKeeper(t testing.TB, opts ...ZKOption) *ZKServer {
	t.Helper()
	opts = chosen(t, opts)
	z, err := StartZooKeeper(t.TempDir(), opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { z.Kill(); z.reserved.Close() })
	t.Logf("real: %s", z)
	return z
}

// chosen prepends the kind from TEST_ZOOKEEPER, so that On overrides it, and requires Java if needed.
func chosen(t testing.TB, opts []ZKOption) []ZKOption {
	t.Helper()
	opts = append([]ZKOption{On(Chosen(t))}, opts...)
	var c zkConfig
	c.keys = map[string]string{}
	for _, o := range opts {
		o(&c)
	}
	if c.kind == Apache {
		Require(t, Java)
	}
	return opts
}

// SharedZooKeeper is one server for all tests of a package: started by the
// first Get, stopped by Stop, which TestMain calls.
type SharedZooKeeper struct {
	Options []ZKOption

	once sync.Once
	z    *ZKServer
	dir  string
	err  error
}

// Get returns the server, or skips or fails the test.
func (s *SharedZooKeeper) Get(t testing.TB) *ZKServer {
	t.Helper()
	opts := chosen(t, s.Options)
	s.once.Do(func() {
		if s.dir, s.err = os.MkdirTemp("", "zookeeper"); s.err == nil {
			s.z, s.err = StartZooKeeper(s.dir, opts...)
		}
	})
	if s.err != nil {
		t.Fatal(s.err)
	}
	t.Logf("real: %s (shared)", s.z)
	return s.z
}

// Stop ends the server, if one was started, and removes its data.
func (s *SharedZooKeeper) Stop() {
	if s.z != nil {
		s.z.Kill()
	}
	if s.dir != "" {
		os.RemoveAll(s.dir)
	}
}

// StartZooKeeper starts a server with its data in dir and waits until it
// accepts sessions (srvr shows a Mode). Without On it is Apache's. The caller ends
// it with Stop or Kill.
func StartZooKeeper(dir string, opts ...ZKOption) (*ZKServer, error) {
	z, err := newZKServer(dir, opts)
	if err == nil {
		err = z.start()
	}
	if err != nil {
		return nil, err
	}
	return z, nil
}

func newZKServer(dir string, opts []ZKOption) (*ZKServer, error) {
	cfg := zkConfig{kind: Apache, tick: 500 * time.Millisecond, keys: map[string]string{"forceSync": "no"}, timeout: 3 * time.Minute}
	for _, o := range opts {
		o(&cfg)
	}
	z := &ZKServer{Kind: cfg.kind, cfg: cfg, dir: dir}
	if cfg.kind == Apache {
		z.Set = cmp.Or(cfg.jars, ZKJars())
	}
	var err error
	z.port, z.reserved, err = reservePort()
	return z, err
}

func zkClasspath(set string) (string, error) {
	if set != "debian" {
		dir, err := jarSet(set)
		return filepath.Join(dir, "*"), err
	}
	const jar = "/usr/share/java/zookeeper.jar"
	if _, err := os.Stat(jar); err != nil {
		return "", fmt.Errorf("%w; install Debian's package zookeeper (make deps)", err)
	}
	return jar + ":/usr/share/java/slf4j-simple.jar", nil
}

// start writes zoo.cfg and starts the server.
func (z *ZKServer) start() error {
	var cfg bytes.Buffer
	fmt.Fprintf(&cfg, "clientPort=%d\nclientPortAddress=127.0.0.1\ndataDir=%s\ntickTime=%d\n", z.port, z.DataDir(), z.cfg.tick.Milliseconds())
	cfg.WriteString("admin.enableServer=false\n4lw.commands.whitelist=*\nmaxClientCnxns=0\ninitLimit=40\nsyncLimit=20\n")
	for k, v := range z.cfg.keys {
		fmt.Fprintf(&cfg, "%s=%s\n", k, v)
	}
	file := filepath.Join(z.dir, "zoo.cfg")
	if err := os.WriteFile(file, cfg.Bytes(), 0o644); err != nil {
		return fmt.Errorf("write ZooKeeper's configuration: %w", err)
	}
	z.out = &tail{}
	switch z.Kind {
	case Embedded:
		return z.embed(file)
	case Program:
		cmd := exec.Command(z.cfg.program, "zookeeper", file)
		cmd.Env = append(os.Environ(), "SERVER_JVMFLAGS="+strings.Join(z.cfg.props, " "))
		return z.run(cmd)
	}
	classpath, err := zkClasspath(z.Set)
	if err != nil {
		return err
	}
	args := []string{"-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"}
	if z.Set == "debian" { // only Debian's own JVM looks there for Snappy
		args = append(args, "-Djava.library.path=/usr/lib/x86_64-linux-gnu/jni:/usr/lib/aarch64-linux-gnu/jni")
	}
	args = append(append(args, archiveFlags(z.Set)...), z.cfg.props...)
	return z.run(exec.Command("java", append(args, "-cp", classpath, "org.apache.zookeeper.server.quorum.QuorumPeerMain", file)...))
}

// run starts a process and waits until it serves.
func (z *ZKServer) run(cmd *exec.Cmd) error {
	cmd.Stdout, cmd.Stderr = z.out, z.out
	cmd.SysProcAttr = dieWithParent()
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start ZooKeeper: %w", err)
	}
	exited := make(chan struct{})
	z.cmd, z.exited = cmd, exited
	go func() { cmd.Wait(); close(exited) }()
	return z.awaitMode()
}

// embed starts a server in this process from the given zoo.cfg.
func (z *ZKServer) embed(file string) error {
	cfg, err := zkserver.ParseZooCfg(file, strings.Join(z.cfg.props, " "))
	if err != nil {
		return fmt.Errorf("read the embedded ZooKeeper's configuration: %w", err)
	}
	log := logrus.New()
	log.SetOutput(z.out)
	cfg.Options.Log = log
	l, err := net.Listen("tcp", z.Addr())
	if err != nil {
		return fmt.Errorf("the embedded ZooKeeper's port: %w", err)
	}
	s, err := zkserver.New(cfg.Options)
	if err != nil {
		l.Close()
		return fmt.Errorf("start the embedded ZooKeeper: %w", err)
	}
	exited := make(chan struct{})
	z.Embedded, z.exited = s, exited
	go func() {
		if err := s.Serve(l); err != nil {
			log.WithError(err).Error("the embedded ZooKeeper ended")
		}
		close(exited)
	}()
	return z.awaitMode()
}

// awaitMode polls srvr until it shows a mode, which means that the server is ready (spec/zookeeper.md §8).
func (z *ZKServer) awaitMode() error {
	deadline := time.Now().Add(z.cfg.timeout)
	each := 50 * time.Millisecond
	if z.Kind != Apache {
		each = time.Millisecond
	}
	poll := time.NewTicker(each)
	defer poll.Stop()
	for time.Now().Before(deadline) {
		select {
		case <-z.exited:
			return fmt.Errorf("ZooKeeper (%s) ended before it served: %s", z.Set, z.out)
		case <-poll.C:
		}
		// A server that is just starting may accept and never answer.
		s, err := fourLetterWord(z.Addr(), "srvr", time.Second)
		if err == nil && strings.Contains(s, "Mode: ") {
			v, _, _ := strings.Cut(strings.TrimPrefix(firstLine(s), "Zookeeper version: "), ",")
			z.Version, _, _ = strings.Cut(v, "-")
			return nil
		}
	}
	z.Kill()
	return fmt.Errorf("ZooKeeper (%s) did not serve within %s: %s", z.Set, z.cfg.timeout, z.out)
}

// String describes the server for test logs.
func (z *ZKServer) String() string {
	switch z.Kind {
	case Embedded:
		return fmt.Sprintf("embedded ZooKeeper, in-process, on %s", z.Addr())
	case Program:
		return fmt.Sprintf("embedded ZooKeeper, a process of its own, on %s", z.Addr())
	}
	return fmt.Sprintf("Apache ZooKeeper %s (%s) on %s", z.Version, z.Set, z.Addr())
}

// DataDir returns the server's dataDir.
func (z *ZKServer) DataDir() string { return filepath.Join(z.dir, "data") }

// Addr returns the server's HOST:PORT.
func (z *ZKServer) Addr() string { return fmt.Sprintf("127.0.0.1:%d", z.port) }

// Stop stops the server with SIGTERM and waits for it.
func (z *ZKServer) Stop() { z.end(syscall.SIGTERM) }

// Kill stops the server with SIGKILL and waits for it. An Embedded server is closed instead,
// which looks the same to its clients.
func (z *ZKServer) Kill() { z.end(syscall.SIGKILL) }

func (z *ZKServer) end(sig syscall.Signal) {
	if z.exited == nil {
		return // it could not be started
	}
	if z.Kind != Embedded {
		z.cmd.Process.Signal(sig)
	} else if err := z.Embedded.Close(); err != nil {
		fmt.Fprintf(os.Stderr, "close %s: %v\n", z, err)
	}
	<-z.exited
}

// Signal sends SIGSTOP or SIGCONT. A paused process does not reliably expire
// sessions: cut the network instead.
func (z *ZKServer) Signal(sig syscall.Signal) error {
	switch {
	case z.Kind != Embedded:
		return z.cmd.Process.Signal(sig)
	case sig == sigStop:
		z.Embedded.Pause()
	case sig == sigCont:
		z.Embedded.Resume()
	default:
		return fmt.Errorf("%s: an embedded server knows no %s", z, sig)
	}
	return nil
}

// Restart starts the stopped server on the same port and data.
func (z *ZKServer) Restart() error { return z.start() }

// FourLetterWord sends a four-letter command to a ZooKeeper server and returns the answer.
func FourLetterWord(addr, word string) (string, error) {
	return fourLetterWord(addr, word, 10*time.Second)
}

func fourLetterWord(addr, word string, timeout time.Duration) (string, error) {
	c, err := net.DialTimeout("tcp", addr, 2*time.Second)
	if err != nil {
		return "", err
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(timeout))
	if _, err := c.Write([]byte(word)); err != nil {
		return "", err
	}
	b, err := io.ReadAll(c)
	return string(b), err
}

// tail keeps the last bytes a process wrote.
type tail struct {
	mu sync.Mutex
	b  []byte
}

func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.b = append(t.b, p...)
	if over := len(t.b) - 8192; over > 0 {
		t.b = append(t.b[:0], t.b[over:]...)
	}
	return len(p), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.b) == 0 {
		return "(it printed nothing)"
	}
	return strings.TrimSpace(string(t.b))
}

func firstLine(s string) string {
	s, _, _ = strings.Cut(strings.TrimSpace(s), "\n")
	return s
}
