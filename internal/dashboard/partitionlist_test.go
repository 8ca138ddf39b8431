package dashboard_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestPartitionsAreFilteredByStateAndPagedBothWays(t *testing.T) {
	t.Parallel()
	d := startDev(t)
	d.zk.Set(zkpaths.TopicPath("pay"), []byte(`{"version":2,"partitions":{"0":[1],"1":[3],"2":[1,3],"3":[2],"4":[2,3]}}`))
	await(t, "the leaders of pay", func() bool { return len(d.page("/partitions?condition=well").rows()) == 7 })
	d.fault("kill", 3)
	for query, want := range map[string]string{"condition=leaderless": "pay-1", "condition=under-replicated&broker=2": "orders-1 pay-4"} {
		await(t, want, func() bool { return strings.Join(d.page("/partitions?"+query).rows(), " ") == want })
	}
	d.want(http.StatusOK, `value="leaderless" selected`, "GET /partitions?condition=leaderless", "")
	d.want(http.StatusOK, `name="broker" min="0" value="2"`, "GET /partitions?broker=2", "")
	d.want(http.StatusBadRequest, "give one of well,", "GET /partitions?condition=ill", "")

	for _, order := range []string{"name", "unwell"} {
		page := d.page("/partitions?limit=2&order=" + order)
		for range 3 {
			next := d.page(page.next())
			links := next.one("#map-pager").all("a")
			i := slices.IndexFunc(links, func(a *element) bool { return a.attrs["rel"] == "prev" })
			if i < 0 {
				t.Fatalf("the page with %v has no link back", next.rows())
			}
			if got := d.page(links[i].attrs["href"]).rows(); !slices.Equal(got, page.rows()) {
				t.Errorf("by %s, the page before %v has %v, want %v", order, next.rows(), got, page.rows())
			}
			page = next
		}
	}
}
