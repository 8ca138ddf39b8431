package dashboard_test

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkstore"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// A large cluster, at a size that is quick; the bounds are benchmarks.
func TestPagingReachesEachPartitionOnce(t *testing.T) {
	const partitions = 630
	b := treetest.Large(6, partitions)
	var byName, leaderless, lagging, well []string
	for n := range int32(partitions) {
		topic := fmt.Sprintf("t%06d", n/10)
		name := fmt.Sprint(topic, "-", n%10)
		switch byName = append(byName, name); {
		case n%30 == 6:
			b.State(topic, n%10, -1, 1)
			leaderless = append(leaderless, name)
		case n%6 == 0: // the first page ends among these
			b.State(topic, n%10, 1, 1, 2)
			lagging = append(lagging, name)
		default:
			well = append(well, name)
		}
	}
	s := watch(t, zkstore.Options{Servers: []string{treetest.Serve(t, b.Tree)}})
	for order, want := range map[string][]string{"name": byName, "unwell": slices.Concat(leaderless, lagging, well)} {
		if got := s.pageThroughJSON(order, partitions); !slices.Equal(got, want) {
			t.Errorf("the JSON by %s has %d rows: %.300s", order, len(got), fmt.Sprint(got))
		}
		var got []string
		for next := "/partitions?order=" + order; next != "" && len(got) <= partitions; {
			page := s.page(next)
			if len(page.rows()) > 100 {
				t.Fatalf("%s has %d rows", next, len(page.rows()))
			}
			got, next = append(got, page.rows()...), page.one("#map-pager").next()
		}
		if !slices.Equal(got, want) {
			t.Errorf("the pages by %s have %d rows: %.300s", order, len(got), fmt.Sprint(got))
		}
	}
	home := s.page("/")
	if rows := home.rows(); len(rows) > 100 || len(rows) < 10 || !slices.Equal(rows[:10], leaderless[:10]) || len(home.all("#dense")) != 1 {
		t.Errorf("the first page has %d dense maps and the rows %v", len(home.all("#dense")), rows)
	}
	if size := len(s.get("/api/v1/cluster")); size > 20_000 {
		t.Errorf("the summary has %d bytes", size)
	}
}

func (s site) pageThroughJSON(order string, partitions int) (names []string) {
	for after := ""; len(names) <= partitions; {
		page := fetch[rowsJSON](s, "/api/v1/partitions?order="+order+"&after="+url.QueryEscape(after))
		if len(page.Partitions) == 0 || len(page.Partitions) > 100 || page.Matching != partitions || page.Skipped != len(names) {
			s.t.Fatalf("after %q: %d rows, %d matching, %d skipped", after, len(page.Partitions), page.Matching, page.Skipped)
		}
		for _, r := range page.Partitions {
			names = append(names, fmt.Sprint(r.Topic, "-", r.Partition))
		}
		if after = page.Next; after == "" {
			break
		}
	}
	return names
}

const bigTopic = 10_000

// wantOneLineFor asks for the page all the while that create makes the topic "big".
func (s site) wantOneLineFor(create func() error) {
	before, created := s.cluster().Partitions, make(chan error, 1)
	go func() { created <- create() }()
	await(s.t, "leaders for the big topic", func() bool {
		if page := s.page("/"); page.one("#health").text() == "" || len(page.rows()) > 100 {
			s.t.Fatalf("meanwhile the page has %d rows and says %.300s", len(page.rows()), page.one("#main").text())
		}
		return s.cluster().Conditions["well"] == before+bigTopic
	})
	must(s.t, <-created)
	var lines []string
	await(s.t, "the topic in the timeline", func() bool {
		lines = slices.DeleteFunc(s.page("/timeline").lines(), func(line string) bool { return !strings.Contains(line, "big") })
		return len(lines) > 0
	})
	if len(lines) != 1 || !strings.Contains(strings.NewReplacer(" ", "", "\u202f", "", ",", "").Replace(lines[0]), "10000") {
		s.t.Errorf("want one line that counts the partitions, got %d: %.1000q", len(lines), lines)
	}
	if size := len(s.get("/timeline")); size > 100_000 {
		s.t.Errorf("the timeline has %d bytes", size)
	}
}

func TestBigTopicInDev(t *testing.T) {
	t.Parallel()
	d := startDev(t)
	d.wantOneLineFor(func() error {
		return d.parts.CreateTopic(t.Context(), cluster.Topic{Name: "big", Partitions: bigTopic, Replication: 1})
	})
}

// Time is virtual, since a watcher joins events by their times, which a busy machine would pull apart.
func TestBigTopicOfAWatchedCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := zktest.StartCluster(t, zktest.InMemory(), zktest.WithoutRecords(), zktest.Brokers(1))
		watch(t, inMemory(c.ZooKeeper)).wantOneLineFor(func() error { return c.CreateTopic(t.Context(), "big", bigTopic, 1) })
	})
}
