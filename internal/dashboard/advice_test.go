package dashboard_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// sections returns those of the given ids that a page has, in the page's order.
func (e *element) sections(ids ...string) (found []string) {
	for _, c := range e.all("*") {
		if slices.Contains(ids, c.attrs["id"]) {
			found = append(found, c.attrs["id"])
		}
	}
	return found
}

// marked returns the text of the elements that are marked as the last in-sync replica.
func (e *element) marked() (texts []string) {
	for _, c := range e.all("*") {
		if _, ok := c.attrs["data-last"]; ok {
			texts = append(texts, strings.Join(strings.Fields(c.text()), " "))
		}
	}
	return texts
}

func TestWarningOfAnUnmountedDiskIsAParagraphBeforeTheStart(t *testing.T) {
	t.Parallel()
	const warning = `If a broker has run with its disk unmounted, do NOT start it yet: follow "A leader came back empty" in docs/lost-disks.md.`
	s := saved(t, treetest.Outage().Tree, timeline.NewRing())
	for _, address := range []string{"/", "/topic/orders", "/partition/orders-0"} {
		remedy := s.page(address).one("#findings").one("li").one("div")
		paragraphs := remedy.all("p")
		if len(paragraphs) != 2 || paragraphs[0].text() != warning {
			t.Fatalf("%s has the remedy %q", address, remedy.text())
		}
		if step := paragraphs[1].text(); !strings.HasPrefix(step, "If broker 15 can come back") || strings.Contains(step, "unmounted") {
			t.Errorf("%s has the step %q", address, step)
		}
	}
}

func TestFirstFindingSaysWhichBrokerToStart(t *testing.T) {
	t.Parallel()
	s := saved(t, treetest.Outage().Tree, timeline.NewRing())
	for _, address := range []string{"/", "/topic/orders", "/partition/orders-0"} {
		page := s.page(address)
		if got := page.sections("findings", "dense", "map"); len(got) < 2 || got[0] != "findings" {
			t.Errorf("%s has the sections %v", address, got)
		}
		first := page.one("#findings").one("li")
		if remedy := first.one("p").text() + first.one("div").text(); !strings.Contains(remedy, "orders-0") ||
			!strings.Contains(remedy, "If broker 15 can come back with its disks") || !strings.Contains(remedy, "start") {
			t.Errorf("%s begins with %q", address, remedy)
		}
		if row := page.one("#map").one("tbody").one("tr"); row.attrs["data-key"] != "orders-0" || len(row.marked()) != 1 || len(row.all("td")) > 3 {
			t.Errorf("%s: the first row is %q, with %d cells", address, row.text(), len(row.all("td")))
		}
		// A snapshot may be old, so doctor withholds the commands that write.
		if text := page.one("#findings").text(); strings.Contains(text, "zk delete") {
			t.Errorf("%s has a command that writes: %s", address, text)
		}
	}
	home := s.page("/")
	if got := home.one("#health").text(); !strings.Contains(got, "; brokers 14, 15 and 16 are down;") {
		t.Errorf("the headline is %q", got)
	}
	if got := home.one("#map").one("tbody").one("tr").marked(); !slices.Equal(got, []string{"15 down, last in sync"}) {
		t.Errorf("orders-0 marks %q", got)
	}
	if tiles := home.one("#brokers"); len(tiles.all("li")) != 30 || len(tiles.marked()) == 0 || !slices.Equal(tiles.marked(), home.one("#broker-15").marked()) {
		t.Errorf("there are %d tiles, and %q are marked", len(tiles.all("li")), tiles.marked())
	}
	if groups := home.one("#dense").all("li"); len(groups) != 10 || !strings.HasPrefix(groups[0].text(), "orders") {
		t.Errorf("the dense map has %d topics: %.300s", len(groups), home.one("#dense").text())
	}
	if text := s.page("/partition/orders-1").one("#findings").text(); !strings.Contains(text, "broker 15") || strings.Contains(text, "broker 14:") {
		t.Errorf("a partition that only lacks the brokers 15 and 16 has the findings %q", text)
	}
	if got := s.page("/partition/orders-3").sections("findings"); got != nil {
		t.Error("a healthy partition has findings")
	}
}

// A broker exits over a fatal setting, so doctor's plan repairs that before it starts one.
func TestFindingsKeepTheOrderOfDoctorsPlan(t *testing.T) {
	b := treetest.Healthy()
	b.Delete(zkpaths.BrokerPath(12))
	b.State("log", 0, kafka.NoLeader, 12)
	b.State("pay", 1, 13, 13, 11)
	b.Set(zkpaths.TopicConfigPath("pay"), zkpaths.EncodeConfig(map[string]string{"cleanup.policy": "none"}))
	s := saved(t, b.Tree, timeline.NewRing())
	var names []string
	for _, li := range s.page("/").one("#findings").all("li") {
		names = append(names, strings.Fields(li.attrs["data-key"])[0])
	}
	if want := []string{"fatal-setting", "offline-partition", "broker-down"}; len(names) < 3 || !slices.Equal(names[:3], want) {
		t.Errorf("got %v, want %v first", names, want)
	}
	if text := s.page("/partition/log-0").one("#earlier").text(); !strings.Contains(text, "1 other finding") {
		t.Errorf("the partition's page does not warn of the earlier step: %q", text)
	}
}

func TestManyFindingsOfOneKindHideNoOther(t *testing.T) {
	b := treetest.Healthy()
	for n := range 20 {
		name := fmt.Sprint("t", n)
		b.Topic(name, treetest.IDs{11, 13})
		b.Set(zkpaths.TopicConfigPath(name), zkpaths.EncodeConfig(map[string]string{"cleanup.policy": "none"}))
	}
	b.Delete(zkpaths.BrokerPath(12))
	s := saved(t, b.Tree, timeline.NewRing())
	few, all := s.page("/").one("#findings"), s.page("/?findings=all").one("#findings")
	if len(few.all("li")) > 6 || !strings.Contains(few.text(), "broker 12") || len(all.all("li")) < 21 {
		t.Errorf("%d findings of %d are shown: %s", len(few.all("li")), len(all.all("li")), few.text())
	}
}

func TestUnknownAddressIsAPageForBrowsers(t *testing.T) {
	t.Parallel()
	for _, s := range []site{saved(t, treetest.Healthy().Tree, timeline.NewRing()), startDev(t).site} {
		r := s.want(http.StatusNotFound, "/none", "GET /none", "", "Accept: text/html,*/*")
		if len(parse(t, r.body).one("#views").all("a")) == 0 {
			t.Errorf("the page has no navigation: %s", r.body)
		}
		s.want(http.StatusForbidden, "Host", "GET /none", "", "Accept: text/html", "Host: example.org")
		s.want(http.StatusNotFound, "404", "POST /none", "", "Accept: text/html")
		s.want(http.StatusNotFound, "404", "GET /none", "")
	}
}

func TestAFindingNamesThePagesOwnSubjectFirst(t *testing.T) {
	b := treetest.Healthy()
	for _, name := range []string{"a", "b", "c", "d"} {
		b.Topic(name, treetest.IDs{12})
		b.State(name, 0, kafka.NoLeader, 12)
	}
	b.Delete(zkpaths.BrokerPath(12))
	s := saved(t, b.Tree, timeline.NewRing())
	for address, want := range map[string]string{
		"/topic/b":       "b-0, a-0, c-0 and 1 more:",
		"/partition/d-0": "d-0, a-0, b-0 and 1 more:",
	} {
		if got := s.page(address).one("#findings").one("li").one("b").text(); got != want {
			t.Errorf("%s begins with %q, want %q", address, got, want)
		}
	}
}

func TestACommandThatReadsThrottleIsExplained(t *testing.T) {
	d := startDev(t)
	advising := d.asRealCluster()
	d.fault("kill", 3)
	var text string
	await(t, "a command with a throttle", func() bool {
		text = advising.page("/").text()
		return strings.Contains(text, "${THROTTLE")
	})
	if strings.Count(text, "first set THROTTLE") != strings.Count(text, "${THROTTLE") {
		t.Errorf("the page says %q", text)
	}
}

func TestDevShowsNoAdvice(t *testing.T) {
	t.Parallel()
	d := startDev(t)
	d.fault("kill", 2)
	await(t, "findings in the JSON", func() bool { return strings.Contains(d.get("/api/v1/cluster"), `"broker-down"`) })
	for _, address := range []string{"/", "/topic/orders", "/partition/orders-0", "/partitions?broker=2"} {
		if text := d.page(address).one("#findings").text(); text != "" {
			t.Errorf("%s advises: %s", address, text)
		}
	}
}

func TestHeadlineCountsManyDeadBrokers(t *testing.T) {
	b := treetest.Large(12, 24)
	for id := range kafka.BrokerID(9) {
		b.Delete(zkpaths.BrokerPath(id + 2))
	}
	if got := saved(t, b.Tree, timeline.NewRing()).page("/").one("#health").text(); !strings.Contains(got, "; 9 brokers are down") {
		t.Errorf("the headline is %q", got)
	}
}

// A reader who follows the page from the top must not start a broker before the hidden repairs are done.
func TestHiddenFindingsAreCountedWhereTheyBelong(t *testing.T) {
	b := treetest.Healthy()
	for n := range 20 {
		name := fmt.Sprint("t", n)
		b.Topic(name, treetest.IDs{11, 13})
		b.Set(zkpaths.TopicConfigPath(name), zkpaths.EncodeConfig(map[string]string{"cleanup.policy": "none"}))
	}
	b.Delete(zkpaths.BrokerPath(12))
	s := saved(t, b.Tree, timeline.NewRing())
	for i, li := range s.page("/").one("#findings").all("li") {
		if warns := strings.Contains(li.text(), "17 more findings of this kind"); warns != (i == 2) {
			t.Errorf("step %d says %q", i+1, li.text())
		}
	}
	if text := s.page("/?findings=all").one("#findings").text(); strings.Contains(text, "of this kind") {
		t.Errorf("nothing is hidden, but the page says %q", text)
	}
}

func TestATopicsPageCountsTheStepsBetweenItsOwn(t *testing.T) {
	b := treetest.Healthy()
	b.Delete(zkpaths.BrokerPath(12))
	b.State("log", 0, kafka.NoLeader, 12)
	b.State("pay", 0, 11, 11, 13)
	b.State("pay", 1, 13, 13, 11)
	for _, name := range []string{"log", "pay"} { // a fatal setting of pay stands between those of log and its broker's start
		b.Set(zkpaths.TopicConfigPath(name), zkpaths.EncodeConfig(map[string]string{"cleanup.policy": "none"}))
	}
	if text := saved(t, b.Tree, timeline.NewRing()).page("/topic/log").one("#earlier").text(); !strings.Contains(text, "1 other finding") {
		t.Errorf("the topic's page does not warn of the other step: %q", text)
	}
}

func TestMissingPageLeavesSomeAddressesToTheRouter(t *testing.T) {
	t.Parallel()
	for _, s := range []site{saved(t, treetest.Healthy().Tree, timeline.NewRing()), startDev(t).site} {
		for _, address := range []string{
			"/%2Fexample.test/x", // the slider of an event log would lead to that host
			"/api%2Fv1%2Fevents", // a secured admin port lets this pass with the right Describe, which allows no pages
			"/api/v1/none",
		} {
			s.want(http.StatusNotFound, "404 page not found", "GET "+address, "", "Accept: text/html")
		}
	}
}
