package securedclients

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// A scenario runs once for each client, on a broker of its own.
type scenario struct {
	name     string
	protocol string   // of the listener CLIENT
	host     string   // advertised for it
	keys     []string // more lines of server.properties
	readers  []string // may read t1 but not t2, so "topics" shows a client's principal
	unusable bool     // the broker never learns its metadata
	steps    []step
}

// A step is one operation of a new client.
type step struct {
	row  string
	as   login
	do   string
	want string // see compare

	java, rdkafka, franz string // replace want for one client

	logs   string // in the broker's log afterwards
	repeat bool   // until the outcome fits: it depends on a notification or on timing
	hangs  bool   // a client retries until its time-out, which is therefore short; implies repeat
}

// cannot starts the reason why a client cannot produce a step.
const cannot = "cannot: "

// compare checks an outcome. A success must equal want. An error must contain it, where " … "
// stands for any text.
func compare(got, want string) error {
	pattern := "^" + regexp.QuoteMeta(want) + "$"
	if !strings.HasPrefix(want, "ok") {
		pattern = `^error.*\W` + strings.ReplaceAll(regexp.QuoteMeta(want), " … ", ".*")
	}
	if want == "" || !regexp.MustCompile(pattern).MatchString(got) {
		return fmt.Errorf("got %q, want %q", got, want)
	}
	return nil
}

// client is a library under test.
type client struct {
	name  string
	start func(*testing.T) driver
	want  func(step) string
}

func TestClients(t *testing.T) {
	java := startJava(t) // also runs Kafka's tools
	// This runs first and alone, so that the JVM loads its classes before it competes for the CPU.
	t.Run("dev --secure", func(t *testing.T) { tryDevFiles(t, java) })
	zookeeper := testenv.ZooKeeper(t, testenv.WithTick(6*time.Second), testenv.WithKey("maxClientCnxns", "0")).Addr()
	table := scenarios(t)
	// The subtests mostly wait, so more of them run at once than t.Parallel would allow.
	var clients sync.WaitGroup
	for _, c := range []client{
		{"java", func(*testing.T) driver { return java }, func(s step) string { return s.java }},
		{"librdkafka", startLibrdkafka, func(s step) string { return s.rdkafka }},
		{"franz-go", func(*testing.T) driver { return runFranz }, func(s step) string { return s.franz }},
	} {
		clients.Go(func() { t.Run(c.name, func(t *testing.T) { c.playAll(t, zookeeper, table, java) }) })
	}
	clients.Wait()
}

func (c client) playAll(t *testing.T, zookeeper string, table []scenario, tools driver) {
	run, slots := c.start(t), make(chan struct{}, 10)
	var all sync.WaitGroup
	for _, s := range table {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			t.Run(s.name, func(t *testing.T) { c.play(t, startBroker(t, zookeeper, s), s.steps, run, tools) })
		})
	}
	all.Wait()
}

func (c client) play(t *testing.T, b *broker, steps []step, run, tools driver) {
	for _, s := range steps {
		s.want = cmp.Or(c.want(s), s.want)
		if strings.HasPrefix(s.want, cannot) {
			t.Log(s.row, s.want)
			continue
		}
		t.Run(s.row, func(t *testing.T) {
			run, limit := run, patience
			if strings.HasPrefix(s.do, "kafka-") {
				run = tools
			}
			if s.hangs {
				limit = 2 * time.Second
			}
			if err := b.play(s, run, limit); err != nil {
				t.Errorf("%s: %v", s.do, err)
			}
		})
		if t.Failed() { // later steps build on this one
			break
		}
	}
	if regexp.MustCompile(`(admin|alice|bob|carol|dave|wrong)-pw`).MatchString(b.Output()) {
		t.Error("the broker has logged a password")
	}
}

func (b *broker) play(s step, run driver, limit time.Duration) error {
	words := strings.Fields(strings.ReplaceAll(s.do, "ZOOKEEPER", b.zookeeper))
	try := func() error { return compare(run(b.address(s.as), limit, words), s.want) }
	if s.repeat || s.hangs {
		return b.await(func() error { return cmp.Or(try(), b.logged(s.logs)) })
	}
	if err := try(); err != nil {
		return err
	}
	return b.await(func() error { return b.logged(s.logs) })
}
