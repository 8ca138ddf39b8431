package dashboard_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// cells returns the rows of a table's body, with "|" between their cells.
func (e *element) cells() (rows []string) {
	for _, tr := range e.one("tbody").all("tr") {
		var texts []string
		for _, c := range slices.Concat(tr.all("th"), tr.all("td")) {
			texts = append(texts, strings.Join(strings.Fields(c.text()), " "))
		}
		rows = append(rows, strings.Join(texts, "|"))
	}
	return rows
}

func TestTopicsAndTheirSettings(t *testing.T) {
	b := treetest.Healthy()
	b.State("pay", 1, 12, 12, 13)
	b.Topic("mixed", treetest.IDs{11}, treetest.IDs{12, 13})
	b.Set(zkpaths.TopicPath("torn"), []byte("{"))
	b.Set(zkpaths.TopicConfigPath("pay"), zkpaths.EncodeConfig(map[string]string{
		"retention.ms": "60000", "remote.api.key": secret, "remote.url": "https://kafka:" + secret + "@example.net"}))
	s := saved(t, b.Tree, timeline.NewRing())
	want := []string{"torn|0||its znode cannot be read", "pay|2|3|1 under-replicated", "log|2|2|in sync", "mixed|2|1 to 2|in sync"}
	if got := s.page("/topics").one("#topics").cells(); !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	crumbs := s.page("/partition/pay-1").one("#crumbs").all("a")
	if len(crumbs) != 2 || crumbs[0].attrs["href"] != "/topics" {
		t.Fatalf("the breadcrumb has %d links", len(crumbs))
	}
	page := s.page(crumbs[1].attrs["href"])
	want = []string{"remote.api.key|hidden, because it is a secret", "remote.url|empty, or hidden because it contains a secret", "retention.ms|60000"}
	if got := page.one("#settings").cells(); !slices.Equal(got, want) || !slices.Equal(page.rows(), []string{"pay-0", "pay-1"}) {
		t.Errorf("the topic has the settings %q and the rows %v", got, page.rows())
	}
	for address, r := range s.crawl() {
		if strings.Contains(r.body, secret) {
			t.Errorf("%s has a secret", address)
		}
	}
	s.want(http.StatusOK, "sets nothing", "GET /topic/log", "")
	s.want(http.StatusNotFound, "no topic none", "GET /topic/none", "")
	s.want(http.StatusNotFound, "no topic none", "GET /dense.png?topic=none", "")
}

func TestThousandsOfTopicsStayBounded(t *testing.T) {
	t.Parallel()
	const topics = 1050
	b := treetest.Large(9, 0)
	for n := range topics {
		b.Topic(fmt.Sprintf("t%04d", n), treetest.IDs{1, 2})
	}
	b.State("t0777", 0, 1, 1)
	s := saved(t, b.Tree, timeline.NewRing())
	dense := s.page("/").one("#dense")
	if groups := dense.all("li"); len(groups) == 0 || len(groups) > 20 || !strings.HasPrefix(groups[0].text(), "t0777") {
		t.Fatalf("the dense map has %d topics: %.300s", len(groups), dense.text())
	}
	s.want(http.StatusOK, "PNG", "GET "+dense.one("img").attrs["src"], "")
	seen := map[string]bool{}
	for next := "/topics"; next != ""; {
		page := s.page(next)
		rows := page.one("#topics").cells()
		for _, row := range rows {
			seen[row] = true
		}
		if next = page.one("#topics-pager").next(); len(rows) == 0 || len(rows) > 100 {
			t.Fatalf("a page has %d rows", len(rows))
		}
	}
	if len(seen) != topics {
		t.Errorf("the pages have %d topics", len(seen))
	}
}

func TestAFilteredListSaysSo(t *testing.T) {
	s := saved(t, treetest.Healthy().Tree, timeline.NewRing())
	for address, want := range map[string]string{
		"/": "", "/partitions": "", "/topics": "", "/topic/pay": "",
		"/partitions?topic=pay":            "Filtered: 2 of 4 partitions, of topic pay. Show all",
		"/partitions?broker=12&filter=log": "Filtered: 1 of 4 partitions, on broker 12, with “log” in the name. Show all",
		"/?filter=none":                    "Filtered: 0 of 4 partitions, with “none” in the name. Show all",
		"/topic/pay?filter=-1":             "Filtered: 1 of 2 partitions, with “-1” in the name. Show all",
		"/topics?filter=PA":                "Filtered: 1 of 2 topics, with “PA” in the name. Show all",
	} {
		page := s.page(address)
		if got := page.one("#filtered").text(); got != want {
			t.Errorf("%s says %q, want %q", address, got, want)
		}
		if len(page.all("#filter")) != 1 { // the key / leads there
			t.Errorf("%s has no filter", address)
		}
	}
}
