package browser

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
)

func TestClusterIsShown(t *testing.T) {
	t.Parallel()
	p := open(t, startDev(t, "--topic", "orders:3:2").host, "/")
	s := p.seesWell(3)
	if s.Brokers != 3 || !strings.Contains(s.Health, "3 partitions are led and in sync") || !s.every(func(r row) bool { return len(r.Cells) == 2 }) {
		t.Errorf("want 3 brokers, and 3 partitions of 2 replicas: %+v", s)
	}
	p.untilText("button#pause", "Live")
	p.press("/")
	p.focusIsOn("#filter")
}

func TestKilledBrokerLosesItsLeaders(t *testing.T) {
	t.Parallel()
	p := open(t, startDev(t, "--topic", "orders:3:2").host, "/")
	before := p.seesWell(3)
	p.act("Kill broker 2")
	seesBroker2Dead(p, before)
}

// seesBroker2Dead waits for the dead column, the new leaders, and the one line that names each of them.
func seesBroker2Dead(p *tab, before screen) {
	p.t.Helper()
	after := p.sees("broker 2 dead, and others leading", func(s screen) bool {
		return slices.Equal(s.Dead, []int{2}) && s.says("broker 2", "moved") && len(s.Rows) == len(before.Rows) && s.every(func(r row) bool {
			return len(r.with("leader")) == 1 && (r.roles(2) == "down" || r.roles(2) == "-")
		})
	})
	lines := after.saying("broker 2", "moved")
	if len(lines) != 1 {
		p.t.Fatalf("want one line for the death: %+v", lines)
	}
	for _, r := range before.Rows {
		if r.roles(2) != "leader" {
			continue
		}
		if want := fmt.Sprintf("%s leader 2 → %d", r.Name, after.row(r.Name).with("leader")[0]); !strings.Contains(lines[0].Says, want) {
			p.t.Errorf("the line lacks %q: %s", want, lines[0].Says)
		}
	}
	p.untilText("#health", "2 is down")
}

func TestRestartedBrokerIsBackInSync(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--topic", "orders:3:2")
	p := open(t, dev.host, "/")
	before := p.seesWell(3)
	dev.fault("kill", 2)
	seesBroker2Dead(p, before)
	p.act("Start broker 2")
	after := p.seesWell(3)
	if len(after.Dead) > 0 || !after.every(func(r row) bool { return len(r.Cells) == 2 }) {
		t.Errorf("want all replicas back: %+v", after)
	}
}

func TestPausedFollowerFallsBackThenLeaves(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--lag-time", "2s")
	dev.createTopic("orders", "1:2:3")
	p := newTab(t, dev.host)
	p.startLoad("orders")
	third := func(s screen) cell { return s.row("orders-0").Cells[3] }
	// A busy machine may draw nothing during the two seconds in which the follower is behind and still in the ISR.
	if !eventually(func() bool {
		p.sees("broker 3 copying", func(s screen) bool { return third(s).Role == "isr" && third(s).End > 0 })
		p.act("Pause broker 3")
		p.until(`document.querySelector('[aria-label="Resume broker 3"]')`)
		c := third(p.sees("its bar behind", func(s screen) bool { return third(s).Behind > 0 && third(s).Fill < 1 }))
		if c.Role != "isr" {
			p.act("Resume broker 3")
		}
		return c.Role == "isr"
	}) {
		t.Fatal("the bar never fell back before the cell left the ISR")
	}
	p.screenshot("behind")
	figures := regexp.MustCompile(`(?i)broker 3 .*\d m?s ago.*\d+ of \d+`)
	p.sees("broker 3 out of the ISR, with how long and how far it was behind", func(s screen) bool {
		return third(s).Role == "out" && slices.ContainsFunc(s.saying("behind"), func(l line) bool { return figures.MatchString(l.Says) })
	})
}

func TestTopicOfKafkasToolAppears(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--topic", "orders:3:2")
	tools := testenv.StartTools(t)
	p := open(t, dev.host, "/")
	p.seesWell(3)
	documents := p.watch.documents()
	if out, ok := tools.Run(t, "", "org.apache.kafka.tools.TopicCommand", "--bootstrap-server", dev.brokers,
		"--create", "--topic", "payments", "--partitions", "1", "--replication-factor", "3"); !ok {
		t.Fatal(out)
	}
	if s := p.seesWell(4); len(s.row("payments-0").Cells) != 3 {
		t.Errorf("want payments-0 on three brokers: %+v", s)
	}
	if p.watch.documents() != documents {
		t.Error("the page was reloaded")
	}
}

// manyPartitions returns 5 000 partitions, of which the named 40, spread over all topics, lack a replica.
func manyPartitions() (cluster *treetest.Builder, unwell []string) {
	cluster = treetest.Large(5, 5000)
	for n := int32(124); n < 5000; n += 125 {
		topic, isr := fmt.Sprintf("t%06d", n/10), replicasOf(n, 5)[:2]
		cluster.State(topic, n%10, isr[0], isr...)
		unwell = append(unwell, fmt.Sprint(topic, "-", n%10))
	}
	return cluster, unwell
}

// BenchmarkFilter has the time.
func TestUnwellComeFirstAndFilterFinds(t *testing.T) {
	t.Parallel()
	cluster, unwell := manyPartitions()
	p := open(t, startDashboard(t, "--zookeeper", serveTree(t, cluster).address).host, "/")
	s := p.sees("more rows than are unwell", func(s screen) bool { return len(s.Rows) > len(unwell) })
	for i, r := range s.Rows {
		if first := i < len(unwell); first != slices.Contains(unwell, r.Name) || first != (len(r.with("out")) == 1) {
			t.Errorf("row %d is %+v", i, r)
		}
	}
	if len(s.Rows) > 500 {
		t.Errorf("the server sent %d rows", len(s.Rows))
	}
	p.until(`document.querySelector("#dense img").naturalWidth > 0`)
	p.untilText("#map", unwell[0]) // it is laid out after the first paint
	p.screenshot("all")
	p.fill("#filter", "0321-7")
	p.sees("the one that matches", func(s screen) bool { return len(s.Rows) == 1 && s.Rows[0].Name == "t000321-7" })
}
