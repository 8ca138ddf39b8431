package firstclusters

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const release = "3.9.1"

var program string

func TestMain(m *testing.M) { os.Exit(testenv.RunWithProgram(m, &program)) }

// quick only saves time and memory. All else has Kafka's defaults, unless a row says otherwise.
const quick = "group.initial.rebalance.delay.ms=0 offsets.topic.num.partitions=3 transaction.state.log.num.partitions=3 " +
	"log.cleaner.dedupe.buffer.size=2097152 controlled.shutdown.max.retries=1 controlled.shutdown.retry.backoff.ms=100"

type cluster struct {
	*testing.T
	real    bool
	server  string // ZooKeeper's address
	connect string // with the chroot
	brokers []*broker
	flags   []string // with which doctor asks the brokers
	topics  []string // that the client has written
	tries   int      // of the client

	hasBegun bool // see clientBeginsWork
}

type broker struct {
	dir      string
	port     int
	second   string // the address for a second listener
	settings map[string]string
	expand   *strings.Replacer
	stop     func()
}

func (b *broker) address() string { return fmt.Sprint("127.0.0.1:", b.port) }

func (b *broker) logDirs() []string { return strings.Split(b.settings["log.dirs"], ",") }

// set takes words of the form key=value. An empty value removes the key.
func (b *broker) set(settings string) {
	for word := range strings.FieldsSeq(settings) {
		key, value, _ := strings.Cut(word, "=")
		b.settings[key] = b.expand.Replace(value)
		if value == "" {
			delete(b.settings, key)
		}
	}
}

func (c *cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// patience ends a wait before the test binary times out, so that the failure shows what was awaited.
func (c *cluster) patience() time.Duration {
	if deadline, ok := c.Deadline(); ok {
		return min(testenv.Patience, time.Until(deadline)/4)
	}
	return testenv.Patience
}

func (c *cluster) freeAddress() string { return fmt.Sprint("127.0.0.1:", testenv.FreePort(c)) }

// add configures another broker. Nothing listens at {closed}.
func (c *cluster) add(settings string) *broker {
	b := &broker{dir: c.TempDir(), port: testenv.FreePort(c), second: c.freeAddress(), settings: map[string]string{}}
	c.brokers = append(c.brokers, b)
	b.expand = strings.NewReplacer("{first}", b.address(), "{second}", b.second, "{closed}", c.freeAddress(), "{dir}", filepath.ToSlash(b.dir),
		"{n}", fmt.Sprint(len(c.brokers)), "{zookeeper}", c.server)
	b.set("broker.id={n} listeners=PLAINTEXT://{first} log.dirs={dir}/logs zookeeper.connect=" + c.connect + " " + quick + " " + settings)
	return b
}

// start returns when the broker answers.
func (c *cluster) start(b *broker) {
	c.Helper()
	var text strings.Builder
	for _, key := range slices.Sorted(maps.Keys(b.settings)) {
		fmt.Fprintf(&text, "%s=%s\n", key, b.settings[key])
	}
	if c.real {
		jars := release
		if b.settings["inter.broker.protocol.version"] == "2.8" { // an emulated broker then is that release too
			jars = "2.8.2"
		}
		k, err := testenv.StartKafkaWith(text.String(), b.port, b.dir, jars)
		c.must(err)
		c.Cleanup(k.Kill)
		b.stop = k.Stop
		return
	}
	file := filepath.Join(b.dir, "server.properties")
	c.must(os.WriteFile(file, []byte(text.String()), 0o600))
	p := testenv.Start(c, "the broker at "+b.address(), testenv.Command(context.Background(), program, "broker", "--controller", "--config", file))
	b.stop = func() { p.Stop(c.patience()) }
	p.Await("the broker answers", func() bool {
		conn, err := wire.Dial(c.Context(), b.address(), wire.DialOptions{ClientID: "test"})
		if err != nil {
			return false
		}
		defer conn.Close()
		_, err = conn.APIVersions(c.Context())
		return err == nil
	})
}

// broker returns the one that has an id in its file.
func (c *cluster) broker(id kafka.BrokerID) *broker {
	c.Helper()
	i := slices.IndexFunc(c.brokers, func(b *broker) bool { return b.settings["broker.id"] == fmt.Sprint(id) })
	if i < 0 {
		c.Fatalf("no file has broker.id=%d", id)
	}
	return c.brokers[i]
}

// prints runs a command until its output, taken as one line, matches a pattern.
func (c *cluster) prints(pattern string, args ...string) (line string) {
	c.Helper()
	c.must(testenv.Poll(c.patience(), func() error {
		out, err := testenv.Command(c.Context(), program, args...).CombinedOutput()
		line = strings.Join(strings.Fields(string(out)), " ")
		if !regexp.MustCompile(pattern).MatchString(line) {
			return errors.Join(fmt.Errorf("%v: want %s in:\n%s", args, pattern, out), err)
		}
		return nil
	}))
	return line
}

func (c *cluster) awaitInSync() {
	c.Helper()
	if out, err := testenv.Command(c.Context(), program, "wait", "--zookeeper", c.connect, "--timeout", c.patience().Round(time.Second).String()).CombinedOutput(); err != nil {
		c.Fatalf("wait: %v\n%s", err, out)
	}
}

// shell returns a command that runs a script, in which zkcontroller is the program under test.
func (c *cluster) shell(ctx context.Context, script string) *exec.Cmd {
	if _, err := exec.LookPath("sh"); err != nil {
		c.Skip("printed commands need a POSIX shell")
	}
	sh := testenv.Command(ctx, "sh", "-c", script)
	sh.Env = append(os.Environ(), "ZKC_ZOOKEEPER="+c.connect, "PATH="+filepath.Dir(program)+string(os.PathListSeparator)+os.Getenv("PATH"))
	return sh
}

type diagnosis struct {
	report.Header
	Brokers []kafka.BrokerID `json:"brokers_read"`
	Topics  int              `json:"topics_read"`
	Plan    []doctor.Step    `json:"plan"`
}

// doctor ignores what any restart causes, the advice on where to put replicas, and the disk of this machine.
func (c *cluster) doctor() (d diagnosis) {
	c.Helper()
	args := []string{"doctor", "--zookeeper", c.connect, "--confirm", "100ms", "--timeout", "2m", "-o", "json",
		"--ignore", "leaders-unbalanced", "--ignore", "single-replica", "--ignore", "broker-without-replicas", "--ignore", "disk-nearly-full"}
	out, exit := testenv.Command(c.Context(), program, append(args, c.flags...)...).Output()
	if err := json.Unmarshal(out, &d); err != nil {
		c.Fatalf("doctor: %v, %v\n%s", exit, err, out)
	}
	return d
}

func (d diagnosis) String() string {
	var text strings.Builder
	_ = report.PrintFindings(&text, d.Findings, report.Style{All: true}) // a Builder does not fail
	return text.String()
}

// finds waits for a finding that matches a pattern for "SEVERITY NAME ABOUT: SAYS".
func (c *cluster) finds(pattern string) (found report.Finding) {
	c.Helper()
	c.must(testenv.Poll(c.patience(), func() error {
		d := c.doctor()
		for _, found = range d.Findings {
			if regexp.MustCompile(pattern).MatchString(fmt.Sprintf("%s %s %s: %s", found.Severity, found.Name, found.About, found.Says)) {
				c.Logf("doctor:\n%v", d)
				return nil
			}
		}
		return fmt.Errorf("want %s in:\n%v", pattern, d)
	}))
	return found
}

// raisesNoFalseAlarm asks only once, since an alarm that passes is a false one too.
func (c *cluster) raisesNoFalseAlarm() {
	c.Helper()
	d := c.doctor()
	for _, f := range d.Findings {
		if slices.Contains([]string{"address-unreachable", "certificate-expiring", "default-factor-too-high", "groups-unavailable", "transactions-unavailable",
			"min-isr-above-factor", "isr-flapping", "session-flapping"}, f.Name) {
			c.Fatalf("a false alarm:\n%v", d)
		}
	}
}

// findsNothing lets followers catch up.
func (c *cluster) findsNothing() {
	c.Helper()
	c.raisesNoFalseAlarm()
	c.must(testenv.Poll(c.patience(), func() error {
		if d := c.doctor(); len(d.Findings) > 0 || d.Exit != report.OK {
			return fmt.Errorf("the client works, but doctor ends with %s:\n%v", d.Exit, d)
		}
		return nil
	}))
}
